/**
 * Runs a service from its start to the exit of its process, and handles signals and uncaught errors. A
 * service never calls `process.exit` itself. The process ends in one of these ways:
 *
 * - The first SIGTERM or SIGINT shuts the service down gracefully. The process exits with 0 within 10 s, even
 *   if something hangs. A shutdown that is cut short loses nothing, because all acknowledged data is already
 *   durable.
 * - A signal during a shutdown exits at once.
 * - A store that cannot be used any more causes a graceful shutdown with exit code 74 (see `restart`).
 * - An uncaught error exits at once with 70, because the state of the process can no longer be trusted.
 * - A startup error with an `exitCode`, such as a `ConfigError` (78) or a `ListenError` (69), exits with that
 *   code. The operator has to correct such an error, so it is reported without a stack trace.
 */

import { constants } from 'node:os';
import type { Logger } from 'pino';
import type { LogEvent } from '#protocol/log-events';
import { EXIT } from './exit-codes';
import { logEvent } from './logger';

/** The time limit of a graceful shutdown. It is half a second less than the 10 s that are promised. */
const STOP_MS_MAX = 9_500;

/** A service that has started. */
export interface RunningService {
  /** Shuts down everything that was started. If the promise rejects, the process exits with 70. */
  stop(): Promise<void>;
}

/** The operations that a service has on its process. */
export interface ProcessHandle {
  /** Sets the logger for shutdowns and fatal errors. Until it is set, fatal errors are written to stderr. */
  useLogger(logger: Logger): void;
  /**
   * Logs the error at level fatal and exits at once with 70. Use it for a broken invariant or an
   * unrecoverable loss.
   */
  fail(error: unknown): void;
  /**
   * Logs the error at level fatal, shuts down gracefully and exits with 74. Use it when this process cannot
   * close, reopen or repair its store. The restart itself is left to the supervisor of the process.
   */
  restart(error: unknown): void;
}

/** The part of Node's process that is used here; tests supply their own. */
export interface ProcessHost {
  on(
    event: 'SIGTERM' | 'SIGINT' | 'uncaughtException' | 'unhandledRejection',
    listener: (cause: unknown) => void,
  ): void;
  exit(code: number): void;
  writeError(text: string): void;
}

const nodeHost: ProcessHost = {
  on: (event, listener) => process.on(event, listener),
  exit: (code) => process.exit(code),
  writeError: (text) => process.stderr.write(text),
};

/**
 * Runs a service until a signal or a failure ends it. If `start` resolves with null, as after
 * `--print-config`, there is no service and the process ends when its event loop is empty. The returned
 * promise never rejects.
 */
export async function runProcess(
  start: (handle: ProcessHandle) => Promise<RunningService | null>,
  host: ProcessHost = nodeHost,
): Promise<void> {
  await new Lifecycle(host).run(start);
}

class Lifecycle implements ProcessHandle {
  private logger: Logger | null = null;
  private started: Promise<RunningService | null> | null = null;
  private isStopping = false;
  /** The exit code with which a graceful shutdown ends. */
  private exitCode: number = EXIT.ok;

  constructor(private readonly host: ProcessHost) {}

  async run(start: (handle: ProcessHandle) => Promise<RunningService | null>): Promise<void> {
    this.host.on('uncaughtException', (error) => this.fail(error));
    this.host.on('unhandledRejection', (error) => this.fail(error));
    for (const signal of ['SIGTERM', 'SIGINT'] as const) this.host.on(signal, () => this.takeSignal(signal));
    try {
      this.started = start(this);
      await this.started;
    } catch (error) {
      await this.failStart(error);
    }
  }

  useLogger(logger: Logger): void {
    this.logger = logger;
  }

  fail(error: unknown): void {
    const err = error instanceof Error ? error : new Error(String(error));
    if (this.logger === null) this.host.writeError(`${err.stack ?? err.message}\n`);
    else logEvent(this.logger, 'fatal', 'process.failed', { err });
    this.host.exit(EXIT.software);
  }

  restart(error: unknown): void {
    if (this.isStopping) return;
    this.isStopping = true;
    this.exitCode = EXIT.store;
    this.log('fatal', 'process.restarting', { err: error });
    this.stop().catch((failure: unknown) => this.fail(failure));
  }

  private async failStart(error: unknown): Promise<void> {
    const exitCode = exitCodeOf(error);
    if (exitCode === null || !(error instanceof Error)) {
      this.fail(error);
      return;
    }
    if (this.logger === null) this.host.writeError(`${error.message}\n`);
    else logEvent(this.logger, 'fatal', 'process.cannot-start', { reason: error.message });
    await this.flushLog();
    this.host.exit(exitCode);
  }

  private takeSignal(signal: 'SIGTERM' | 'SIGINT'): void {
    if (this.isStopping) {
      this.log('warn', 'process.exit-at-once', { signal });
      this.host.exit(128 + constants.signals[signal]);
      return;
    }
    this.isStopping = true;
    this.log('info', 'process.stopping', { signal });
    this.stop().catch((error: unknown) => this.fail(error));
  }

  /**
   * Shuts down gracefully and exits. If the service is still starting, this first waits for the start. The
   * time limit covers both the start and the shutdown, so the process exits even if one of them hangs.
   */
  private async stop(): Promise<void> {
    setTimeout(() => {
      this.log('error', 'process.stop-timeout', { withinMs: STOP_MS_MAX });
      this.host.exit(this.exitCode);
    }, STOP_MS_MAX).unref();
    const service = await this.started?.catch(() => null);
    await service?.stop();
    this.log('info', 'process.stopped');
    await this.flushLog();
    this.host.exit(this.exitCode);
  }

  /** Logs an event. Until the settings have been read there is no logger, and the event is dropped. */
  private log(level: 'info' | 'warn' | 'error' | 'fatal', event: LogEvent, facts: object = {}): void {
    if (this.logger !== null) logEvent(this.logger, level, event, facts);
  }

  /**
   * Waits until the pending log lines are written. pino writes its buffer synchronously at exit, so without
   * this wait the last lines could overtake a line whose asynchronous write is still in progress.
   */
  private async flushLog(): Promise<void> {
    const { logger } = this;
    if (logger !== null) await new Promise<void>((resolve) => logger.flush(() => resolve()));
  }
}

function exitCodeOf(error: unknown): number | null {
  const { exitCode } = (typeof error === 'object' && error !== null ? error : {}) as { exitCode?: unknown };
  return typeof exitCode === 'number' ? exitCode : null;
}
