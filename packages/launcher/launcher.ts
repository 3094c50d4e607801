/**
 * The main job, in order: one launcher for one data folder, free ports, a RabbitMQ, the nodes, the
 * table. Stopping is the other way round, within the 10 s that are promised: the nodes all at once,
 * then RabbitMQ. A start that fails or is interrupted is taken apart by stop() too.
 */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { fileReason } from '#process/file-error';
import { type StoreLock, takeStoreLock } from '#storage/disk/io/lock/lock';
import { StorageError } from '#storage/log-store';
import { LaunchError, messageOf } from './broker/launch-error';
import { OwnBroker } from './broker/own-broker';
import { findRefused } from './broker/ports';
import { type ProvidedBroker, provideBroker, WAYS } from './broker/provide';
import { retry } from './broker/retry';
import { rlogFor, START, shownPath } from './commands';
import { Control } from './control';
import { resumeLeftovers } from './control-file';
import { type GreetedNode, type GreetingFacts, renderGreeting } from './greeting';
import { findLogId, keepLogId, prepareLog } from './kept-log';
import type { LauncherHost } from './launcher-host';
import { type LogNameLock, lockLogName } from './log-name-lock';
import { Node, READY_MS_MAX } from './node';
import { checkNodes, environmentOf, planNodes } from './node-plan';
import type { LauncherSettings } from './options';
import { awaitReady, readHealth } from './readiness';

/** Half a second less than the process lifecycle allows. */
const STOP_MS_MAX = 9_000;
/** Nodes of a launcher that was killed stop by themselves, within the 10 s of every node. */
const LEFTOVER_WAIT = { boundMs: 12_000, everyMs: 100 };
/** Not RabbitMQ's own ports, which the machine's broker may have; others when they are taken. */
const BROKER_PORTS = { amqp: 5690, management: 15_690 };
const BROKER_RESTART_MS = 3_000;

export class Launcher {
  private readonly plans: ReturnType<typeof planNodes>;
  private readonly names: string;
  private readonly logsDir: string;
  private readonly signal: AbortSignal;
  private readonly startFailed = new AbortController();
  private lock: StoreLock | null = null;
  private logNameLock: LogNameLock | null = null;
  private broker: ProvidedBroker | null = null;
  private control: Control | null = null;
  private nodes: readonly Node[] = [];

  constructor(
    private readonly settings: LauncherSettings,
    private readonly host: Pick<LauncherHost, 'busy' | 'interrupted'>,
    private readonly say: (text: string) => void,
  ) {
    this.plans = planNodes(settings);
    this.names = this.plans.map(({ name }) => name).join(', ');
    this.logsDir = join(settings.dataDir, 'logs');
    this.signal = host.interrupted;
  }

  /**
   * Returns when the table is printed. @throws ConfigError; LaunchError; the signal's reason.
   * @param absent secondaries that stay down until they are started by name
   */
  async start(absent: readonly string[] = []): Promise<void> {
    const { settings, plans, logsDir, signal, say } = this;
    const { dataDir, memory, logLevel, token, logName, isAllPromotable } = settings;
    const folders = plans.flatMap((plan) => plan.dataDir ?? []);
    // A LOG_ID that the user has set goes before the one that was kept.
    const keepsId = !memory && settings.logId === null;
    checkNodes(settings, keepsId ? await this.findLogId(folders) : null);
    const ports = plans.map(({ name, port }) => `${name} (${port})`).join(', ');
    say(`Setting up a replicated log in ${memory ? 'memory' : shownPath(dataDir)}: RabbitMQ, ${ports}`);
    this.lock = await takeLock(dataDir);
    if (this.lock.takenFrom !== null) {
      say('  the previous launcher was killed: waiting for its nodes to exit');
      resumeLeftovers(dataDir);
    }
    await this.afterLeftovers(() => this.requirePorts());
    const providing = this.provideBroker();
    this.host.busy = providing;
    const broker = await providing;
    this.broker = broker;
    say(`  ${broker.describe()}`);
    const amqpUrl = await this.reserveLog(broker);
    // Again, because the broker has taken seconds.
    await this.requirePorts();
    const kept = keepsId ? await prepareLog(dataDir, folders) : { id: null, isGone: false };
    const control = await Control.open(dataDir, () => this.nodes);
    this.control = control;
    const rlog = rlogFor(dataDir);
    say(`  starting ${this.names}`);
    const onHopeless = (error: LaunchError) => this.startFailed.abort(error);
    const surroundings = {
      broker: { amqpUrl, management: broker.management },
      logId: kept.id,
      controlUrl: control.url,
    };
    this.nodes = plans.map((plan) => {
      const environment = environmentOf(plan, settings, surroundings);
      return new Node({ plan, environment, logLevel, logsDir, signal, say, rlog, onHopeless });
    });
    const present = this.nodes.filter(({ name }) => !absent.includes(name));
    for (const node of present) node.start();
    const nodes = await this.awaitNodes(present);
    const keeping = memory ? null : this.keepLogId(kept.id);
    if (nodes[0].notReady === null) await keeping;
    const facts = {
      nodes,
      logName,
      token: token?.shell ?? null,
      isAllPromotable,
      isWindows: process.platform === 'win32',
      rlog,
    };
    const places = { dataDir: memory ? null : shownPath(dataDir), logsDir: shownPath(logsDir) };
    say(renderGreeting({ ...facts, ...places, broker, goneLog: kept.isGone ? kept.id : null }));
  }

  /** Starts whoever is down, cutting short the wait for a restart. */
  startStopped(): void {
    for (const node of this.nodes) node.start();
  }

  /** @throws LaunchError when there is no node with this name */
  node(name: string): Node {
    const found = this.nodes.find((node) => node.name === name);
    if (found === undefined) throw new LaunchError(`There is no node ${name}; the nodes are ${this.names}.`);
    return found;
  }

  /** Returns within 9.5 s. */
  async stop(): Promise<void> {
    const { say, settings, broker } = this;
    const late = delay(STOP_MS_MAX, false, { ref: false });
    const isOwn = broker instanceof OwnBroker;
    this.control?.close();
    if (this.nodes.length > 0) {
      say(`\nStopping ${this.names}${isOwn ? ', then RabbitMQ' : ''} …`);
      const killed = (await Promise.all(this.nodes.map((node) => node.stop()))).filter((name) => name !== null);
      say(
        `  the nodes have stopped${killed.length === 0 ? '' : `; killed after the shutdown timeout: ${killed.join(', ')}`}`,
      );
    }
    await this.logNameLock?.release();
    const isStopped = await Promise.race([broker?.stop().then(() => true), late]);
    if (isOwn) say(isStopped ? '  RabbitMQ has stopped' : '  RabbitMQ is still shutting down');
    await this.lock?.release();
    if (this.nodes.length === 0) return;
    const kept = `The log is in ${shownPath(settings.dataDir)}; the next start finds it.`;
    say(`Stopped. ${settings.memory ? 'Nothing is kept.' : kept}`);
  }

  private findLogId(folders: readonly string[]): Promise<string | null> {
    const { dataDir } = this.settings;
    return findLogId(dataDir, folders).catch((cause) => {
      throw cause instanceof LaunchError ? cause : unusable(dataDir, cause);
    });
  }

  /** Retries while the nodes of a killed launcher may still be exiting. */
  private afterLeftovers<T>(attempt: () => Promise<T>): Promise<T> {
    return this.lock?.takenFrom === null ? attempt() : retry(attempt, { ...LEFTOVER_WAIT, signal: this.signal });
  }

  /** @throws LaunchError that names the ports. */
  private async requirePorts(): Promise<void> {
    const refused = await findRefused(this.settings.host, this.plans);
    const remedy = `Stop what listens there, or use other ports: ${START} --port N`;
    if (refused.length > 0) throw new LaunchError(['Ports are unavailable:', ...refused, remedy].join('\n'));
  }

  /** Returns an AMQP_URL at which the nodes meet no other launcher's. @throws LaunchError */
  private async reserveLog(broker: ProvidedBroker): Promise<string> {
    if (broker instanceof OwnBroker) return broker.privateUrl;
    this.logNameLock = await this.afterLeftovers(() => lockLogName(broker.reachedUrl, this.settings, this.signal));
    return broker.amqpUrl;
  }

  private provideBroker(): Promise<ProvidedBroker> {
    const { settings, signal } = this;
    return provideBroker({
      dataDir: settings.memory ? undefined : join(settings.dataDir, 'broker'),
      name: 'rlog',
      env: settings.environment,
      ways: settings.mayInstall ? WAYS : WAYS.filter((way) => way !== 'install'),
      ports: BROKER_PORTS,
      log: (line) => this.say(`  ${line}`),
      signal,
      onDied: (how) => void this.reviveBroker(how),
    });
  }

  /** Meanwhile the nodes keep what they have, and come back to it at the same address. */
  private async reviveBroker(how: string): Promise<void> {
    const { broker, signal, say } = this;
    if (!(broker instanceof OwnBroker) || signal.aborted) return;
    say(`RabbitMQ is down: ${how}. The nodes wait while it restarts.`);
    try {
      await delay(BROKER_RESTART_MS, undefined, { signal });
      await broker.start(signal);
      say('RabbitMQ is back.');
    } catch (error) {
      const isTaken = error instanceof LaunchError && error.code === 'port-taken';
      void this.reviveBroker(
        `${messageOf(error)}${isTaken ? '\nTo use other ports, press Ctrl-C and start again' : ''}`,
      );
    }
  }

  /** Returns when all are ready, or the time is over. @throws LaunchError; the signal's reason. */
  private async awaitNodes(present: readonly Node[]): Promise<GreetingFacts['nodes']> {
    const signal = AbortSignal.any([this.signal, this.startFailed.signal]);
    const look = async (node: Node): Promise<GreetedNode> => {
      const notReady = await awaitReady(node, READY_MS_MAX, signal);
      const health = await readHealth(node, this.settings.token?.value ?? null);
      return { plan: node.plan, pid: node.pid, notReady, health };
    };
    const nodes = await Promise.all(present.map(look));
    for (const node of this.nodes) node.endStart();
    return nodes as [GreetedNode, ...GreetedNode[]];
  }

  /** Keeps the id of the log for the next starts, once the master leads it. */
  private async keepLogId(kept: string | null): Promise<void> {
    const { settings, signal } = this;
    const master = this.node('master');
    try {
      await awaitReady(master, Number.POSITIVE_INFINITY, signal);
      const log = (await readHealth(master, settings.token?.value ?? null))?.log ?? kept;
      if (log !== null && log !== kept) await keepLogId(settings.dataDir, log);
    } catch (error) {
      if (!signal.aborted) this.say(`The log id could not be saved: ${messageOf(error)}`);
    }
  }
}

async function takeLock(dataDir: string): Promise<StoreLock> {
  try {
    mkdirSync(dataDir, { recursive: true });
    return await takeStoreLock(dataDir);
  } catch (cause) {
    if (!(cause instanceof StorageError) || cause.code !== 'locked') throw unusable(dataDir, cause);
    const text = `A log is running here already: ${cause.message}.
Use that one, or stop it with Ctrl-C in its terminal (kill PID from elsewhere), or give this one its own place:
  ${START} --data DIR --port N`;
    throw new LaunchError(text, { cause });
  }
}

function unusable(dataDir: string, cause: unknown): LaunchError {
  return new LaunchError(`The data folder ${dataDir} cannot be used: ${fileReason(cause)}`, { cause });
}
