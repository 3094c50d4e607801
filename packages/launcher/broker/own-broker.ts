/**
 * Controls a broker that this process has started, either a container (docker.ts) or a private node
 * (private-node.ts). The broker keeps its address across restarts, and tests can halt, kill and wipe it.
 *
 * The broker runs under a *leash* (leash/leash.ts), a small child process that stops the broker when this
 * process exits.
 *
 *   up   → down  halt() or kill() is called, or the broker dies, which is reported once to `onDied`.
 *   down → up    start() is called, which resolves once the broker serves AMQP.
 *   any  → over  stop() is called. Only the broker's data remains, and nothing remains of a temporary broker.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, existsSync, mkdirSync, mkdtempSync, openSync, readFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { extname, join, resolve } from 'node:path';
import type { Environment } from '#process/settings';
import { PRIVATE_FOLDER_MODE } from '#storage/disk/io/file-system';
import { quoted, runCommand } from './command';
import { type BrokerStorage, FirstStart } from './first-start';
import { greet } from './given-broker';
import { LaunchError, messageOf } from './launch-error';
import type { Command, Leash } from './leash/leash';
import { DOCUMENTED_LOGIN, type Login, newPrivateLogin, renderDefinitions } from './logins';
import { secretPassword } from './password';
import { findRefused, freePorts, LOOPBACK } from './ports';
import { retry } from './retry';

export interface StartOptions {
  /**
   * The folder that keeps the broker's data between starts. Without it the broker is *temporary*: it gets a
   * temporary folder, which is deleted when the broker stops.
   */
  readonly dataDir?: string | undefined;
  /**
   * The broker's name, made of letters, digits, `-` and `_`. Use the same name at every start with one
   * `dataDir`.
   */
  readonly name: string;
  readonly log: (line: string) => void;
  /**
   * The environment in which a broker is looked for and run, with variables such as AMQP_URL, PATH and
   * DOCKER_*.
   */
  readonly env: Environment;
  /** The preferred ports. A port that is taken or not specified is replaced by a random free port. */
  readonly ports?: { readonly amqp?: number; readonly management?: number } | undefined;
  /** Whether the login for people gets a random password instead of the documented one (password.ts). */
  readonly isProtected?: boolean | undefined;
  readonly signal?: AbortSignal | undefined;
  /** Called if the broker exits without having been told to. `how` is the leash's exit code or signal. */
  readonly onDied?: ((how: string) => void) | undefined;
}

/**
 * The ports of a broker. Erlang nodes talk to each other on `distribution`, and `epmd` is Erlang's name
 * service. Only a private node uses these two.
 */
export type Ports = Readonly<Record<'amqp' | 'management' | 'distribution' | 'epmd', number>>;

/** The folder, ports and users of one attempt to launch a broker. */
interface BrokerSetup {
  readonly dataDir: string;
  readonly ports: Ports;
  /** The broker's users, as RabbitMQ definitions in JSON (logins.ts). */
  readonly definitions: string;
}

/** The commands and files that run one kind of broker. */
export interface BrokerSpec extends Omit<Leash, 'folder' | 'orphaned'> {
  readonly title: string;
  readonly env: Environment;
  /** The log files whose last lines are shown after a failed start. */
  readonly logs: readonly string[];
  /** The commands that delete everything the broker has stored, including data outside its folder. */
  readonly wipe: readonly Command[];
  readonly storage: BrokerStorage;
}

/**
 * The number of attempts to launch, each with new ports. RabbitMQ binds its ports seconds after they were
 * chosen, and another launcher may have chosen the same ports in between.
 */
const LAUNCHES_MAX = 3;
/**
 * The wait for the broker to serve AMQP. A cold start takes 3–4 s on a laptop, and over a minute on two busy
 * cores. An exit of the broker ends the wait at once. More frequent polls would clutter the broker's log.
 */
const READY_WAIT = { boundMs: 180_000, everyMs: 200 };
/** The timeout of a wipe command. Deleting a full disk of queues takes a second. */
const WIPE_MS = 20_000;
/** The number of lines shown from each log file after a failed start. */
const TAIL_LINES = 15;
/**
 * The options for deleting a folder. They retry, because files of a server that was just killed can still
 * appear during the deletion.
 */
export const RM_OPTIONS = { recursive: true, force: true, maxRetries: 5, retryDelay: 100 } as const;
/** A script for `node -e` that deletes a folder. Windows has no `rm`. */
const REMOVE_FOLDER = `fs.rmSync(process.argv[1], ${JSON.stringify(RM_OPTIONS)})`;

export class OwnBroker {
  /** The broker's URL with the login for people (logins.ts). */
  readonly amqpUrl: string;
  /** The broker's URL with a login that no other broker accepts. */
  readonly privateUrl: string;
  /** URL of the management API, with the login in it. */
  readonly management: string;
  /** The leash process, or undefined if the broker is down or has been told to stop. */
  private child: ChildProcess | undefined;
  /** Resolves with the exit code or signal of the latest leash. It is undefined before the first start. */
  private ended: Promise<string> | undefined;
  private isOver = false;
  private product = 'RabbitMQ';

  private constructor(
    private readonly spec: BrokerSpec,
    private readonly setup: BrokerSetup,
    private readonly options: StartOptions,
    logins: { readonly nodes: Login; readonly people: Login },
  ) {
    const address = ({ user, password }: Login, port: number): string => `${user}:${password}@${LOOPBACK}:${port}`;
    this.amqpUrl = `amqp://${address(logins.people, setup.ports.amqp)}`;
    this.privateUrl = `amqp://${address(logins.nodes, setup.ports.amqp)}`;
    this.management = `http://${address(logins.people, setup.ports.management)}`;
  }

  /**
   * Starts a new broker, and retries with other ports if another process takes one of its ports. If the
   * broker's start fails or is aborted, no process is left running and a temporary folder is deleted.
   *
   * @param specify returns the commands for one attempt; the data folder exists by then
   * @throws a LaunchError of `start`, or the abort signal's reason
   */
  static async launch(options: StartOptions, specify: (setup: BrokerSetup) => BrokerSpec): Promise<OwnBroker> {
    const password = options.isProtected ? await secretPassword(options.dataDir) : DOCUMENTED_LOGIN.password;
    const logins = { nodes: newPrivateLogin(options.name), people: { ...DOCUMENTED_LOGIN, password } };
    for (let launches = 1; ; launches += 1) {
      const dataDir = resolve(options.dataDir ?? mkdtempSync(join(tmpdir(), 'replicated-log-broker-')));
      let broker: OwnBroker | undefined;
      try {
        mkdirSync(join(dataDir, 'log'), { recursive: true, mode: PRIVATE_FOLDER_MODE });
        const ports = await choosePorts(launches === 1 ? options.ports : undefined);
        const setup = { dataDir, ports, definitions: renderDefinitions(logins.nodes, logins.people) };
        broker = new OwnBroker(specify(setup), setup, options, logins);
        await broker.start(options.signal);
        return broker;
      } catch (error) {
        if (broker !== undefined) await broker.stop();
        else if (options.dataDir === undefined) await rm(dataDir, RM_OPTIONS);
        if ((error as LaunchError).code !== 'port-taken' || launches === LAUNCHES_MAX) throw error;
        options.log('another process has taken its port; choosing other ports');
      }
    }
  }

  get name(): string {
    return this.options.name;
  }

  /** Returns a description such as "RabbitMQ 4.3.6, container …". */
  describe(): string {
    return `${this.product}, ${this.spec.title}`;
  }

  /**
   * Starts the broker, and resolves once it serves AMQP.
   *
   * @throws LaunchError `port-taken`, LaunchError `start-failed` with the end of the logs, or the abort
   * signal's reason
   */
  async start(signal = new AbortController().signal): Promise<void> {
    signal.throwIfAborted();
    // If the log file exists before this object's first start, an earlier launch has used the folder.
    const wasUsed = this.ended === undefined && existsSync(this.spec.log);
    const firstStart =
      this.options.dataDir === undefined ? null : new FirstStart(this.setup.dataDir, this.spec.storage);
    const mustWipe = (await firstStart?.begin()) === true;
    if (mustWipe) this.options.log('the first start of this RabbitMQ was interrupted; setting it up again');
    const child = this.spawn(mustWipe);
    this.child = child;
    const death = new AbortController();
    const ended = once(child, 'exit').then(([code, by]) => String(by ?? `exit code ${code}`));
    this.ended = ended;
    void ended.then((how) => death.abort(new Error(`it ended: ${how}`)));
    try {
      // The leash sends a message once it has removed any server that a killed leash left behind. Until then,
      // that old server might answer the handshake.
      await Promise.race([once(child, 'message'), ended]);
      const either = AbortSignal.any([signal, death.signal]);
      this.product = await retry(() => greet(this.privateUrl), { ...READY_WAIT, signal: either });
      await firstStart?.complete();
    } catch (cause) {
      const logs = this.spec.logs.filter((path) => existsSync(path)).map(tail);
      // The broker is killed, because a graceful shutdown of a half-booted broker can take long and saves
      // nothing.
      await this.end('SIGUSR2');
      await firstStart?.fail();
      signal.throwIfAborted();
      await this.requireFreePorts();
      logs.unshift(`RabbitMQ did not start: ${messageOf(cause)}`);
      if (wasUsed && !mustWipe) logs.push(resetAdvice(this.spec.wipe));
      throw new LaunchError(logs.join('\n'), { code: 'start-failed', cause });
    }
    // The leash must not keep this process alive. If this process exits without calling `stop`, the leash
    // still stops the broker.
    child.unref();
    child.channel?.unref();
    void ended.then((how) => {
      // `end` clears `child` first, so an exit that was requested is not reported.
      if (this.child !== child) return;
      this.child = undefined;
      this.options.onDied?.(how);
    });
  }

  /** Shuts the broker down gracefully, and resolves once it has exited. */
  halt(): Promise<void> {
    return this.end('SIGTERM');
  }

  /** Kills the broker without a shutdown, and resolves once it has exited. */
  kill(): Promise<void> {
    return this.end('SIGUSR2');
  }

  /** Deletes all of the broker's queues, messages and users. Call it only while the broker is down. */
  async wipe(): Promise<void> {
    for (const command of this.spec.wipe) await runCommand(command, { env: this.spec.env, timeoutMs: WIPE_MS });
  }

  /** Stops the broker for good, and deletes the data of a temporary broker. A second call does nothing. */
  async stop(): Promise<void> {
    if (this.isOver) return;
    this.isOver = true;
    await this.end('SIGTERM');
    if (this.options.dataDir !== undefined) return;
    // The wipe fails if Docker has stopped, but the folder can still be deleted.
    await this.wipe().finally(() => rm(this.setup.dataDir, RM_OPTIONS));
  }

  /**
   * Throws `port-taken` if one of the broker's ports is in use. The broker must be down, so that any listener
   * is another process.
   */
  private async requireFreePorts(): Promise<void> {
    // The port of epmd is skipped, because the broker's own epmd may still be exiting.
    const { epmd: _, ...ports } = this.setup.ports;
    const wanted = Object.entries(ports).map(([name, port]) => ({ name, port }));
    const refused = await findRefused(LOOPBACK, wanted);
    if (refused.length > 0)
      throw new LaunchError(['another process has taken its port:', ...refused].join('\n'), { code: 'port-taken' });
  }

  /**
   * Starts the leash, which starts the broker.
   * @param mustWipe makes the leash delete the broker's data first, once no earlier server can be using it
   */
  private spawn(mustWipe: boolean): ChildProcess {
    const { spec, options } = this;
    const { dataDir } = this.setup;
    // If this process exits without calling `stop`, the leash runs these commands to delete a temporary
    // broker's data.
    const orphaned: Command[] =
      options.dataDir === undefined ? [...spec.wipe, [process.execPath, '-e', REMOVE_FOLDER, dataDir]] : [];
    const { files, command, halt, log, clear } = spec;
    const prepare = mustWipe ? [...spec.wipe, ...spec.prepare] : spec.prepare;
    const leash: Leash = { folder: dataDir, files, prepare, command, halt, log, clear, orphaned };
    const extension = extname(__filename);
    // TypeScript sources need a loader, whereas the compiled scripts do not.
    const loader = extension === '.ts' ? ['--require', require.resolve('tsx/cjs')] : [];
    const script = (name: string) => join(__dirname, 'leash', name + extension);
    const args = [...loader, '--require', script('end-with-parent'), script('leash'), JSON.stringify(leash)];
    const output = openSync(log, 'a');
    // The leash is detached, so that it can outlive this process to clean up, and so that a Ctrl-C at the
    // terminal does not reach it.
    const stdio = ['ignore', 'ignore', output, 'ipc'] as const;
    const child = spawn(process.execPath, args, { env: spec.env, stdio: [...stdio], detached: true });
    closeSync(output);
    return child;
  }

  /**
   * Sends the leash the name of a signal as an IPC message, and waits for the leash to exit. SIGTERM shuts
   * the broker down gracefully, within the leash's grace period. SIGUSR2 kills the broker at once.
   */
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
