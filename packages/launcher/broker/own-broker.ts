/**
 * A broker that we started, as its owner sees it: an address that stays the same over restarts, and
 * the means to stop it and to hurt it.
 *
 * up   → down  by halt(), kill() or by dying (which is reported once, to onDied)
 * down → up    by start(), which returns when AMQP is served
 * any  → over  by stop(); afterwards nothing of it is left but the data, and of a temporary one
 *              nothing at all
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, existsSync, mkdirSync, mkdtempSync, openSync, readFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { extname, join, resolve } from 'node:path';
import type { Environment } from '#process/settings';
import { quoted, runCommand } from './command';
import { greet } from './given-broker';
import { LaunchError, messageOf } from './launch-error';
import type { Command, Leash } from './leash/leash';
import { DOCUMENTED_LOGIN, type Login, newPrivateLogin, renderDefinitions } from './logins';
import { findRefused, freePorts, LOOPBACK } from './ports';
import { retry } from './retry';

export interface StartOptions {
  /** Keeps the data from start to start. Absent: a temporary folder, deleted with the broker. */
  readonly dataDir?: string | undefined;
  /** Of the broker, for people; letters, digits, `-` and `_`. Keep it the same for one dataDir. */
  readonly name: string;
  readonly log: (line: string) => void;
  /** Read: AMQP_URL, MANAGEMENT_URL, PATH, DOCKER_*. */
  readonly env: Environment;
  /** Taken when they are free. */
  readonly ports?: { readonly amqp?: number; readonly management?: number } | undefined;
  readonly signal?: AbortSignal | undefined;
  /** The broker died without having been told to. */
  readonly onDied?: ((how: string) => void) | undefined;
}

/** `distribution` and `epmd` are Erlang's, and only a private node listens on them. */
export type Ports = Readonly<Record<'amqp' | 'management' | 'distribution' | 'epmd', number>>;

/** What one attempt to launch a broker is given. */
interface BrokerSetup {
  readonly dataDir: string;
  readonly ports: Ports;
  /** Its users, as JSON. */
  readonly definitions: string;
}

export interface BrokerSpec extends Omit<Leash, 'folder' | 'orphaned'> {
  readonly title: string;
  readonly env: Environment;
  /** Files whose ends explain a failed start. */
  readonly logs: readonly string[];
  /** Delete all that it stored, outside the data folder too. */
  readonly wipe: readonly Command[];
}

/** RabbitMQ listens seconds after its ports were chosen, and another launcher may have chosen the same. */
const LAUNCHES_MAX = 3;
/**
 * A cold start takes 3–4 s on a laptop, and over a minute on two busy cores. A broker that exits is noticed
 * at once. More frequent questions are noise in its log.
 */
const READY_WAIT = { boundMs: 180_000, everyMs: 200 };
/** A full disk of queues takes a second. */
const WIPE_MS = 20_000;
/** Of each log, shown when a start fails. */
const TAIL_LINES = 15;
/** A freshly killed server's files can still appear while they are being deleted. */
export const DELETE = { recursive: true, force: true, maxRetries: 5, retryDelay: 100 } as const;
/** Windows has no `rm`. */
const REMOVE_FOLDER = `fs.rmSync(process.argv[1], ${JSON.stringify(DELETE)})`;

export class OwnBroker {
  readonly amqpUrl: string;
  /** Like `amqpUrl`, with a login that no other broker accepts. */
  readonly privateUrl: string;
  /** URL of the management API, with the login in it. */
  readonly management: string;
  /** Its leash (leash/leash.ts); undefined: it is down. */
  private child: ChildProcess | undefined;
  /** How the last leash ended. */
  private ended: Promise<string> | undefined;
  private isOver = false;
  private product = 'RabbitMQ';

  private constructor(
    private readonly spec: BrokerSpec,
    private readonly setup: BrokerSetup,
    private readonly options: StartOptions,
    privateLogin: Login,
  ) {
    const address = ({ user, password }: Login, port: number): string => `${user}:${password}@${LOOPBACK}:${port}`;
    this.amqpUrl = `amqp://${address(DOCUMENTED_LOGIN, setup.ports.amqp)}`;
    this.privateUrl = `amqp://${address(privateLogin, setup.ports.amqp)}`;
    this.management = `http://${address(DOCUMENTED_LOGIN, setup.ports.management)}`;
  }

  /**
   * In a data folder that exists. @throws LaunchError, as `start` does; the signal's reason. In both
   * cases nothing is left running, and no temporary folder.
   */
  static async launch(options: StartOptions, specify: (setup: BrokerSetup) => BrokerSpec): Promise<OwnBroker> {
    const login = newPrivateLogin(options.name);
    for (let launches = 1; ; launches += 1) {
      const dataDir = resolve(options.dataDir ?? mkdtempSync(join(tmpdir(), 'replicated-log-broker-')));
      mkdirSync(join(dataDir, 'log'), { recursive: true });
      const ports = await choosePorts(launches === 1 ? options.ports : undefined);
      const setup = { dataDir, ports, definitions: renderDefinitions(login) };
      const broker = new OwnBroker(specify(setup), setup, options, login);
      try {
        await broker.start(options.signal);
        return broker;
      } catch (error) {
        await broker.stop();
        if ((error as LaunchError).code !== 'port-taken' || launches === LAUNCHES_MAX) throw error;
        options.log('another process has taken its port; choosing other ports');
      }
    }
  }

  get name(): string {
    return this.options.name;
  }

  /** "RabbitMQ 4.3.6, container …" */
  describe(): string {
    return `${this.product}, ${this.spec.title}`;
  }

  /** Returns when AMQP is served. @throws LaunchError `port-taken`, or `start-failed` with its log. */
  async start(signal = new AbortController().signal): Promise<void> {
    signal.throwIfAborted();
    const hasOldData = this.ended === undefined && existsSync(this.spec.log);
    const child = this.spawn();
    this.child = child;
    const death = new AbortController();
    const ended = once(child, 'exit').then(([code, by]) => String(by ?? `exit code ${code}`));
    this.ended = ended;
    void ended.then((how) => death.abort(new Error(`it ended: ${how}`)));
    try {
      // Before it, the server that answers may be one that a killed leash has left.
      await Promise.race([once(child, 'message'), ended]);
      const either = AbortSignal.any([signal, death.signal]);
      this.product = await retry(() => greet(this.privateUrl), { ...READY_WAIT, signal: either });
    } catch (cause) {
      const logs = this.spec.logs.filter((path) => existsSync(path)).map(tail);
      // Half booted, an orderly stop can take long, and is worth nothing.
      await this.end('SIGUSR2');
      signal.throwIfAborted();
      await this.requireFreePorts();
      logs.unshift(`RabbitMQ did not start: ${messageOf(cause)}`);
      if (hasOldData) logs.push(resetAdvice(this.spec.wipe));
      throw new LaunchError(logs.join('\n'), { code: 'start-failed', cause });
    }
    // An owner that exits without a word is not held up, and its broker stops all the same.
    child.unref();
    child.channel?.unref();
    void ended.then((how) => {
      if (this.child !== child) return;
      this.child = undefined;
      this.options.onDied?.(how);
    });
  }

  /** Orderly; returns when it is gone. */
  halt(): Promise<void> {
    return this.end('SIGTERM');
  }

  /** As by a power cut; returns when it is gone. */
  kill(): Promise<void> {
    return this.end('SIGUSR2');
  }

  /** Deletes all its queues, messages, users; only while it is down. */
  async wipe(): Promise<void> {
    for (const command of this.spec.wipe) await runCommand(command, { env: this.spec.env, timeoutMs: WIPE_MS });
  }

  /** Ends it for good; a second call does nothing. */
  async stop(): Promise<void> {
    if (this.isOver) return;
    this.isOver = true;
    await this.end('SIGTERM');
    if (this.options.dataDir !== undefined) return;
    await this.wipe();
    await rm(this.setup.dataDir, DELETE);
  }

  /** Called while it is down, so a listener on one of its ports is another process. */
  private async requireFreePorts(): Promise<void> {
    // Not epmd: our own may still be exiting.
    const { epmd: _, ...ports } = this.setup.ports;
    const wanted = Object.entries(ports).map(([name, port]) => ({ name, port }));
    const refused = await findRefused(LOOPBACK, wanted);
    if (refused.length > 0)
      throw new LaunchError(['another process has taken its port:', ...refused].join('\n'), { code: 'port-taken' });
  }

  private spawn(): ChildProcess {
    const { spec, options } = this;
    const { dataDir } = this.setup;
    const orphaned: Command[] =
      options.dataDir === undefined ? [...spec.wipe, [process.execPath, '-e', REMOVE_FOLDER, dataDir]] : [];
    const { files, prepare, command, halt, log, clear } = spec;
    const leash: Leash = { folder: dataDir, files, prepare, command, halt, log, clear, orphaned };
    const extension = extname(__filename);
    // The sources need a loader, the compiled scripts none.
    const loader = extension === '.ts' ? ['--require', require.resolve('tsx/cjs')] : [];
    const script = (name: string) => join(__dirname, 'leash', name + extension);
    const args = [...loader, '--require', script('end-with-parent'), script('leash'), JSON.stringify(leash)];
    const output = openSync(log, 'a');
    // Detached: it decides itself when it ends, and Ctrl-C at our terminal is for us alone.
    const stdio = ['ignore', 'ignore', output, 'ipc'] as const;
    const child = spawn(process.execPath, args, { env: spec.env, stdio: [...stdio], detached: true });
    closeSync(output);
    return child;
  }

  /** SIGTERM: it stops in order, within the leash's bound. SIGUSR2: at once. */
  private async end(signal: 'SIGTERM' | 'SIGUSR2'): Promise<void> {
    const { child } = this;
    this.child = undefined;
    child?.ref();
    // A failed send means that the leash is exiting already.
    if (child?.connected) child.send(signal, () => undefined);
    await this.ended;
  }
}

async function choosePorts(preferred: StartOptions['ports']): Promise<Ports> {
  const free = await freePorts([preferred?.amqp, preferred?.management, undefined, undefined]);
  const [amqp = 0, management = 0, distribution = 0, epmd = 0] = free;
  return { amqp, management, distribution, epmd };
}

function resetAdvice(wipe: readonly Command[]): string {
  return `
If the version of RabbitMQ has changed, it may be unable to open its old data. Deleting that data keeps
the log, but loses AMQP appends that are still queued and everything else stored only in this broker:
  ${wipe.map((command) => command.map(quoted).join(' ')).join('\n  ')}`;
}

function tail(path: string): string {
  const lines = readFileSync(path, 'utf8').trimEnd().split('\n').slice(-TAIL_LINES);
  return [`--- the end of ${path}`, ...lines].join('\n');
}
