/**
 * The log lines of a node: all of them in a file, and from a level on, readable, on the launcher's
 * terminal. Lines that are no JSON (of the runtime, or before there is a logger) are always shown.
 * The default level, `warn`, also shows recoveries and the lines of LOG_REPLICATION.
 * Each start of the launcher begins the file anew. A full file is renamed to `<name>.log.1`, in
 * place of the one before, so a node has at most two.
 */
import { appendFileSync, mkdirSync, renameSync, rmSync } from 'node:fs';
import { dirname } from 'node:path';
import pino from 'pino';
import { prettyFactory } from 'pino-pretty';
import type { LogLevel } from '#process/node-settings';
import type { LogEvent } from '#protocol/log-events';
import { messageOf } from './broker/launch-error';
import { compact, fieldsOf, type LogLine } from './log-line';

/** Some 80,000 lines. */
const FILE_BYTES_MAX = 16 * 2 ** 20;
/** Events about mistyped settings: whoever is at the terminal made the mistake. */
const MISTYPED: readonly LogEvent[] = ['settings.ignored', 'settings.suspicious'];
/** Events that end what a warning has reported. */
const RECOVERIES: readonly LogEvent[] = ['member.healthy', 'member.readmitted', 'appends.accepted'];
/** Enough for an error with its stack. */
const TAIL_LINES = 15;

const pretty = prettyFactory({
  colorize: process.stdout.isTTY,
  ignore: 'pid,hostname,node,role',
  translateTime: 'SYS:HH:MM:ss',
  singleLine: true,
});

export class NodeLog {
  /** The node's present process has logged that it listens. */
  hasListened = false;
  private recent: string[] = [];
  private isWritable = true;
  private fileBytes = 0;

  /** `show` takes whole lines, of the log from `level` on. */
  constructor(
    private readonly node: string,
    readonly path: string,
    public level: LogLevel,
    private readonly show: (text: string) => void,
  ) {
    this.write(() => mkdirSync(dirname(path), { recursive: true }));
    for (const old of [path, `${path}.1`]) this.write(() => rmSync(old, { force: true }));
  }

  take(line: string): void {
    this.write(() => this.append(`${line}\n`));
    const fields = fieldsOf(line);
    const { level = null, event } = fields ?? {};
    this.hasListened ||= event === 'http.listening';
    const isReplication = fields?.event?.startsWith('replication.') === true;
    const readable = fields === null ? line : isReplication ? timed(fields) : pretty(line).trimEnd();
    this.recent = [...this.recent, readable].slice(-TAIL_LINES);
    const isSevere = level === null || level >= (pino.levels.values[this.level] ?? Number.POSITIVE_INFINITY);
    const isNews = isReplication || (RECOVERIES.some((each) => each === event) && fields?.silentMs !== null);
    const isMistyped = MISTYPED.some((each) => each === event) && this.level !== 'silent';
    if (isSevere || isMistyped || (isNews && this.level === 'warn')) this.show(prefixed(`${this.node} | `, readable));
  }

  /** The last lines, whatever their level. */
  tail(): string {
    return prefixed('    ', this.recent.join('\n'));
  }

  /** What an earlier process of the node said explains nothing about its successor. */
  forgetTail(): void {
    this.recent = [];
  }

  private append(line: string): void {
    if (this.fileBytes >= FILE_BYTES_MAX) {
      renameSync(this.path, `${this.path}.1`);
      this.fileBytes = 0;
    }
    appendFileSync(this.path, line);
    this.fileBytes += Buffer.byteLength(line);
  }

  /** A disk that takes no more ends the writing, said once; the node's other work goes on. */
  private write(action: () => void): void {
    try {
      if (this.isWritable) action();
    } catch (error) {
      this.isWritable = false;
      this.show(`${this.path} cannot be written: ${messageOf(error)}`);
    }
  }
}

function timed(line: LogLine): string {
  return `[${new Date(line.time).toTimeString().slice(0, 8)}${line.time.slice(-5, -1)}] ${compact(line)}`;
}

function prefixed(prefix: string, text: string): string {
  return text.replace(/^/gm, prefix);
}
