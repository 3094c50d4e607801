/**
 * Starts and stops a local cluster, for `npm start` and `startLog()`.
 *
 * A start claims the data folder, checks the ports, provides a RabbitMQ, starts the nodes and prints the
 * greeting. A stop ends all nodes in parallel and then RabbitMQ, within the 10 s that a shutdown may take.
 * After a failed or interrupted start, the caller must call `stop` too.
 */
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
import { hideFromGit, requireOwnFolder } from './data-folder';
import { type GreetedNode, type GreetingFacts, renderGreeting } from './greeting';
import { findLogId, keepLogId, prepareLog } from './kept-log';
import type { LauncherHost } from './launcher-host';
import { type LogNameLock, lockLogName } from './log-name-lock';
import { Node, READY_MS_MAX } from './node';
import { checkNodes, environmentOf, planNodes } from './node-plan';
import { type LauncherSettings, needsCredential } from './options';
import { awaitHealth, awaitReady, readHealth } from './readiness';

/**
 * The time after which `stop` gives up waiting for RabbitMQ. `runProcess` (shared/process/lifecycle.ts) ends
 * the process half a second later.
 */
const STOP_MS_MAX = 9_000;
/**
 * The wait for *leftovers*, the nodes of a killed launcher. They exit by themselves, which takes a node up to
 * 10 s.
 */
const LEFTOVER_WAIT = { boundMs: 12_000, everyMs: 100 };
/**
 * The preferred ports of the launcher's own broker; if they are taken, other ports are chosen. They differ
 * from RabbitMQ's defaults, which a broker installed on this machine may use.
 */
const BROKER_PORTS = { amqp: 5690, management: 15_690 };
const BROKER_RESTART_MS = 3_000;

export class Launcher {
  private readonly plans: ReturnType<typeof planNodes>;
  private readonly names: string;
  private readonly logsDir: string;
  private readonly signal: AbortSignal;
  /**
   * Aborts the wait for the nodes when a node exits during the start with an error that a restart would
   * repeat.
   */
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
   * Starts the cluster, and resolves once the greeting is printed. Some nodes may not be ready by then.
   *
   * @param absent the secondaries that stay down until they are started by name
   * @throws ConfigError, LaunchError, or the abort signal's reason
   */
  async start(absent: readonly string[] = []): Promise<void> {
    const { settings, plans, logsDir, signal, say } = this;
    const { dataDir, memory, logLevel, token, logName, isAllPromotable } = settings;
    const folders = plans.flatMap((plan) => plan.dataDir ?? []);
    // A LOG_ID that the user has set takes precedence over the id kept in the data folder.
    const usesKeptId = !memory && settings.logId === null;
    checkNodes(settings, usesKeptId ? await this.findLogId(folders) : null);
    const ports = plans.map(({ name, port }) => `${name} (${port})`).join(', ');
    say(`Setting up a replicated log in ${memory ? 'memory' : shownPath(dataDir)}: RabbitMQ, ${ports}`);
    this.lock = await takeFolder(dataDir);
    const wasLockAbandoned = this.lock.takenFrom !== null;
    if (wasLockAbandoned) {
      say('  the previous launcher was killed: waiting for its nodes to exit');
      // A node that was left paused cannot notice that its launcher is gone, and would never exit.
      resumeLeftovers(dataDir);
    }
    await this.afterLeftovers(() => this.requirePorts());
    // This marks the folder as a cluster's, so a start whose ports are taken must not get here.
    await hideFromGit(dataDir, say);
    const providing = this.provideBroker();
    // An exit of the process waits for this promise, so that it does not cut the broker's start short.
    this.host.busy = providing;
    const broker = await providing;
    this.broker = broker;
    say(`  ${broker.describe()}`);
    const amqpUrl = await this.reserveLog(broker);
    // The broker took seconds to start, so another process may have taken a port since the first check.
    await this.requirePorts();
    // `isGone` means that the data folder remembers a log id, but no node's folder holds a store any more.
    const keptLog = usesKeptId ? await prepareLog(dataDir, folders) : { id: null, isGone: false };
    const control = await Control.open(dataDir, () => this.nodes);
    this.control = control;
    const rlog = rlogFor(dataDir);
    say(`  starting ${this.names}`);
    const onHopeless = (error: LaunchError) => this.startFailed.abort(error);
    const surroundings = {
      broker: { amqpUrl, management: broker.management },
      logId: keptLog.id,
      controlUrl: control.url,
    };
    this.nodes = plans.map((plan) => {
      const environment = environmentOf(plan, settings, surroundings);
      return new Node({ plan, environment, logLevel, logsDir, signal, say, rlog, onHopeless });
    });
    const present = this.nodes.filter(({ name }) => !absent.includes(name));
    for (const node of present) node.start();
    const nodes = await this.awaitNodes(present);
    const savingLogId = memory ? null : this.keepLogId(keptLog.id);
    // If the master is not ready, the greeting does not wait for it. The id is then saved in the background.
    if (nodes[0].notReady === null) await savingLogId;
    const facts = {
      nodes,
      logName,
      token: token?.shell ?? null,
      isAllPromotable,
      isWindows: process.platform === 'win32',
      rlog,
    };
    const places = { dataDir: memory ? null : shownPath(dataDir), logsDir: shownPath(logsDir) };
    say(renderGreeting({ ...facts, ...places, broker, goneLog: keptLog.isGone ? keptLog.id : null }));
  }

  /** Starts every node that is down, including those that are waiting for an automatic restart. */
  startStopped(): void {
    for (const node of this.nodes) node.start();
  }

  /** @throws LaunchError when there is no node with this name */
  node(name: string): Node {
    const found = this.nodes.find((node) => node.name === name);
    if (found === undefined) throw new LaunchError(`There is no node ${name}; the nodes are ${this.names}.`);
    return found;
  }

  /**
   * Stops everything that `start` has started. A broker that is still shutting down after `STOP_MS_MAX` is
   * left to finish alone.
   */
  async stop(): Promise<void> {
    const { say, settings, broker } = this;
    const timeout = delay(STOP_MS_MAX, false, { ref: false });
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
    const isStopped = await Promise.race([broker?.stop().then(() => true), timeout]);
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

  /**
   * Runs `attempt`. If the previous launcher was killed, retries it for as long as that launcher's nodes may
   * need to exit.
   */
  private afterLeftovers<T>(attempt: () => Promise<T>): Promise<T> {
    const mayHaveLeftovers = this.lock?.takenFrom !== null;
    return mayHaveLeftovers ? retry(attempt, { ...LEFTOVER_WAIT, signal: this.signal }) : attempt();
  }

  /** Throws a `LaunchError` that lists the nodes' ports that are unavailable, if there are any. */
  private async requirePorts(): Promise<void> {
    const refused = await findRefused(this.settings.host, this.plans);
    const remedy = `Stop what listens there, or use other ports: ${START} --port N`;
    if (refused.length > 0) throw new LaunchError(['Ports are unavailable:', ...refused, remedy].join('\n'));
  }

  /**
   * Keeps the nodes apart from those of other launchers, and returns their AMQP_URL. On the launcher's own
   * broker, a private login does that. On a broker that the user supplies, the log's name is locked.
   *
   * @throws LaunchError if the name cannot be locked
   */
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
      isProtected: needsCredential(settings),
      log: (line) => this.say(`  ${line}`),
      signal,
      onDied: (how) => void this.reviveBroker(how),
    });
  }

  /**
   * Restarts the launcher's own broker after it has died, and retries until that succeeds or the launcher is
   * interrupted. Meanwhile the nodes keep running, and they reconnect at the same address.
   */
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

  /**
   * Waits up to `READY_MS_MAX` for the nodes to become ready, and returns their states for the greeting.
   *
   * @throws LaunchError if a node cannot start, or the abort signal's reason
   */
  private async awaitNodes(present: readonly Node[]): Promise<GreetingFacts['nodes']> {
    const signal = AbortSignal.any([this.signal, this.startFailed.signal]);
    const awaitNode = async (node: Node): Promise<GreetedNode> => {
      const notReady = await awaitReady(node, READY_MS_MAX, signal);
      const health = await readHealth(node, this.settings.token?.value ?? null);
      return { plan: node.plan, pid: node.pid, notReady, health };
    };
    const nodes = await Promise.all(present.map(awaitNode));
    // From now on, the nodes' warnings and restarts are shown.
    for (const node of this.nodes) node.endStart();
    return nodes as [GreetedNode, ...GreetedNode[]];
  }

  /**
   * Waits until the node named `master` is ready, and saves the id of its log for later starts. Never
   * rejects.
   */
  private async keepLogId(kept: string | null): Promise<void> {
    const { settings, signal } = this;
    const master = this.node('master');
    try {
      const log = (await awaitHealth(master, settings.token?.value ?? null, signal)).log ?? kept;
      if (log !== null && log !== kept) await keepLogId(settings.dataDir, log);
    } catch (error) {
      if (!signal.aborted) this.say(`The log id could not be saved: ${messageOf(error)}`);
    }
  }
}

async function takeFolder(dataDir: string): Promise<StoreLock> {
  try {
    await requireOwnFolder(dataDir);
    return await takeStoreLock(dataDir);
  } catch (cause) {
    if (cause instanceof LaunchError) throw cause;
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
