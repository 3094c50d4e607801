/**
 * Runs one node as a child process, restarts it after a crash, and reports its exits and restarts on the
 * terminal.
 *
 * - After a crash, the node restarts when its backoff ends, or earlier if `start` is called.
 * - After exit code 0 (somebody stopped the process) or a `HOPELESS` code, the node stays down until `start`.
 * - `halt` sends SIGTERM, and SIGKILL after a timeout. The node then stays down until `start`.
 * - `stop` ends the process in the same way, but the node cannot be started again.
 *
 * The child has its own process group, so that Ctrl-C reaches only the launcher, which decides the order of
 * the shutdown. The child also has an IPC channel, which closes when the launcher is gone
 * (broker/leash/end-with-parent.ts).
 */

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join, relative } from 'node:path';
import { createInterface } from 'node:readline';
import { EXIT } from '#process/exit-codes';
import { SEMI_SPACE_FLAG } from '#process/heap';
import type { LogLevel } from '#process/node-settings';
import type { Environment } from '#process/settings';
import { LaunchError, messageOf } from './broker/launch-error';
import { NodeLog } from './node-log';
import type { NodePlan } from './node-plan';
import { awaitAnswer, awaitReady } from './readiness';

/** The longest wait for a node to become ready. It allows for a long log on a busy machine. */
export const READY_MS_MAX = 30_000;
/**
 * The time between SIGTERM and SIGKILL. A node normally stops within a second, but takes 5 s if its clients
 * do not read their responses.
 */
const STOP_MS_MAX = 6_000;
/** The longest wait for a new process to answer HTTP requests. */
const LISTEN_MS_MAX = 10_000;
/** A crash after this much uptime counts as a first crash, which resets the backoff. */
const STABLE_UPTIME_MS = 60_000;
/**
 * The folder in which Node caches compiled code, which saves a sixth of the CPU time of a start. It lies
 * beside the code, because in a shared folder other users could replace the cached code.
 */
const COMPILE_CACHE = join(__dirname, '../../.compile-cache');
/**
 * The exit codes for a wrong setting and an unavailable port. A restart would fail in the same way, so none
 * is scheduled.
 */
const HOPELESS: readonly (number | null)[] = [EXIT.config, EXIT.unavailable];

/**
 * Returns the backoff before a restart, given the number of consecutive crashes. Even the shortest backoff is
 * long enough for the user to watch the failure: by default, the master takes 3 s to report a silent
 * secondary as Unhealthy.
 */
export function restartDelayMs(crashes: number): number {
  return Math.min(60_000, 10_000 * 2 ** (crashes - 1));
}

/** Windows has no SIGSTOP and no SIGCONT. */
export const canPause = (): boolean => process.platform !== 'win32';

interface NodeOptions {
  readonly plan: NodePlan;
  readonly environment: Environment;
  readonly logLevel: LogLevel;
  readonly logsDir: string;
  readonly signal: AbortSignal;
  readonly say: (text: string) => void;
  /** Turns words such as `start NODE` into the full `rlog` command for this cluster (commands.ts). */
  readonly rlog: (words: string) => string;
  /** Called if the node exits with one of the `HOPELESS` codes while the cluster is starting. */
  readonly onHopeless: (error: LaunchError) => void;
}

/**
 * The state that the control API reports. A node that is waiting for its automatic restart counts as
 * `stopped`.
 */
export type NodeState = 'running' | 'stopped' | 'paused';

export class Node {
  readonly plan: NodePlan;
  private readonly log: NodeLog;
  private child: ChildProcess | null = null;
  /** Resolves once the latest process has exited and that exit has been handled. */
  private closed: Promise<unknown> = Promise.resolve();
  private restart: NodeJS.Timeout | undefined;
  private crashes = 0;
  /** True after `stop`, which is final. */
  private isOver = false;
  /** True from `halt` until the next `start`. It suppresses the automatic restart. */
  private isHalted = false;
  private isPaused = false;
  /**
   * True until `endStart` is called. Until then, `start` prints nothing, because the launcher prints the
   * readiness of all nodes once the cluster has started.
   */
  private isStarting = true;

  constructor(private readonly options: NodeOptions) {
    const { plan, logLevel, logsDir, signal, say } = options;
    this.plan = plan;
    const path = join(logsDir, `${plan.name}.log`);
    const show = (text: string) => signal.aborted || say(text);
    // During the start every node warns that the others are missing, so warnings are hidden until `endStart`.
    this.log = new NodeLog(plan.name, path, logLevel === 'warn' ? 'error' : logLevel, show);
  }

  get name(): string {
    return this.plan.name;
  }

  /** The URL at which clients on this machine reach the node. */
  get url(): string {
    return this.plan.url;
  }

  get certificate(): NodePlan['certificate'] {
    return this.plan.certificate;
  }

  get isListening(): boolean {
    return this.log.hasListened;
  }

  /** The process id, or null if the node is not running. */
  get pid(): number | null {
    return this.child?.pid ?? null;
  }

  get state(): NodeState {
    if (this.child === null) return 'stopped';
    return this.isPaused ? 'paused' : 'running';
  }

  /** Starts the process, unless it is running already or `stop` has been called. */
  start(): void {
    if (this.child !== null || this.isOver) return;
    clearTimeout(this.restart);
    this.isHalted = false;
    this.log.forgetTail();
    this.child = this.spawn();
    this.closed = this.awaitExit(this.child, performance.now());
    if (!this.isStarting) void this.followRestart();
  }

  /**
   * Tells the node that the launcher has finished waiting for the cluster's start. From then on, warnings and
   * restarts are shown.
   */
  endStart(): void {
    this.isStarting = false;
    this.log.level = this.options.logLevel;
  }

  /** Resolves once the node answers requests, has exited, or has been silent for `LISTEN_MS_MAX`. */
  async awaitAnswer(): Promise<void> {
    const end = new AbortController();
    void this.closed.then(() => end.abort());
    await awaitAnswer(this, LISTEN_MS_MAX, AbortSignal.any([end.signal, this.options.signal]));
  }

  /**
   * Freezes the process, like a machine that hangs, or resumes it. Returns false if there is no process. Has
   * no effect on Windows.
   */
  pause(isPaused: boolean): boolean {
    if (this.child === null) return false;
    if (!canPause()) return true;
    this.isPaused = isPaused;
    return this.child.kill(isPaused ? 'SIGSTOP' : 'SIGCONT');
  }

  /** Stops the node until `start` is called. Resolves once the process has exited. */
  async halt(): Promise<void> {
    this.isHalted = true;
    await this.terminate();
  }

  /**
   * Stops the node for good. Resolves with the node's name if the process had to be killed, and otherwise
   * with null.
   */
  async stop(): Promise<string | null> {
    this.isOver = true;
    return (await this.terminate()) === 'SIGKILL' ? this.plan.name : null;
  }

  /**
   * Terminates the process and waits for its exit. Returns the signal that killed it, or null if it exited by
   * itself or was not running.
   */
  private async terminate(): Promise<string | null> {
    clearTimeout(this.restart);
    const { child } = this;
    // A paused process cannot handle SIGTERM.
    this.pause(false);
    // The signal goes by name over the IPC channel, and the child raises it, because Windows has no signal
    // for a graceful shutdown. A failed send means that the node is exiting already.
    if (child?.connected) child.send('SIGTERM', () => undefined);
    const force = setTimeout(() => child?.kill('SIGKILL'), STOP_MS_MAX);
    await this.closed;
    clearTimeout(force);
    return child?.signalCode ?? null;
  }

  private spawn(): ChildProcess {
    const preload = join(__dirname, 'broker/leash/end-with-parent.js');
    const main = join(__dirname, '../../services', this.plan.role, 'main.js');
    const NODE_OPTIONS = `${SEMI_SPACE_FLAG} ${this.options.environment.NODE_OPTIONS ?? ''}`;
    const child = spawn(process.execPath, ['--require', preload, main], {
      env: { NODE_COMPILE_CACHE: COMPILE_CACHE, ...this.options.environment, NODE_OPTIONS },
      stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
      detached: true,
    });
    for (const input of [child.stdout, child.stderr])
      if (input !== null) createInterface({ input }).on('line', (line) => this.log.take(line));
    return child;
  }

  /** Waits until the process has exited and its last line has been read, and then handles the exit. */
  private async awaitExit(child: ChildProcess, startedAt: number): Promise<void> {
    const [code, signal] = await (once(child, 'close') as Promise<[number | null, string | null]>).catch((error) => {
      this.log.take(`cannot be started: ${messageOf(error)}`);
      return [1, null] as const;
    });
    this.child = null;
    this.log.hasListened = false;
    this.isPaused = false;
    if (this.isOver) return;
    if (this.isHalted) this.crashes = 0;
    else this.crashes = performance.now() - startedAt >= STABLE_UPTIME_MS ? 1 : this.crashes + 1;
    const how = signal === null ? `exit code ${code}` : `killed by ${signal}`;
    this.handleExit(code, `${this.plan.name} (pid ${child.pid}) ended: ${how}.`);
  }

  /** Schedules a restart if the exit was a crash, and tells the user what happens next. */
  private handleExit(code: number | null, what: string): void {
    const { say, signal, onHopeless } = this.options;
    const isHopeless = HOPELESS.includes(code);
    const delayMs = restartDelayMs(this.crashes);
    const staysDown = code === 0 || this.isHalted;
    if (!staysDown && !isHopeless) this.restart = setTimeout(() => this.start(), delayMs);
    if (signal.aborted) return;
    const tail = `Its last lines, from ${relative(process.cwd(), this.log.path)}:\n${this.log.tail()}`;
    const startCommand = this.options.rlog(`start ${this.name}`);
    const summary = `${what} The other nodes keep running.`;
    if (isHopeless && this.isStarting) onHopeless(new LaunchError(`${what} ${tail}`, { exitCode: code ?? 1 }));
    else if (isHopeless)
      say(`${summary} ${tail}\nIt is not restarted automatically: fix this first, then: ${startCommand}`);
    else if (staysDown) say(`${summary} It stays down until you start it again: ${startCommand}`);
    else say(`${summary} ${tail}\nIt restarts in ${delayMs / 1000} s; at once with: ${startCommand}`);
  }

  /** Reports a restart on the terminal, and later whether the node has become ready. */
  private async followRestart(): Promise<void> {
    const { plan, say, signal } = this.options;
    say(`${plan.name} was restarted (pid ${this.pid}).`);
    const reason = await awaitReady(this, READY_MS_MAX, signal).catch(() => undefined);
    if (reason !== undefined) say(`${plan.name} is ${reason === null ? 'ready' : `not ready yet: ${reason}`}.`);
  }
}
