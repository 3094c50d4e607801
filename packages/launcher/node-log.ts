/**
 * Writes a node's output to a log file, and shows the important lines on the launcher's terminal.
 *
 * The terminal shows the lines at or above a level, formatted for people. It always shows lines that are not
 * JSON, which Node.js itself prints, or the node before its logger exists. The default level, `warn`, also
 * shows the `RECOVERIES`, and the `replication.*` events that a node logs if LOG_REPLICATION is true.
 *
 * The file gets every line, and each start of the launcher begins a new file. A full file is renamed to
 * `<name>.log.1` and replaces the previous one, so a node has at most two files.
 */
import { appendFileSync, mkdirSync, renameSync, rmSync } from 'node:fs';
import { dirname } from 'node:path';
import pino from 'pino';
import { prettyFactory } from 'pino-pretty';
import type { LogLevel } from '#process/node-settings';
import type { LogEvent } from '#protocol/log-events';
import { PRIVATE_FOLDER_MODE } from '#storage/disk/io/file-system';
import { messageOf } from './broker/launch-error';
import { compact, fieldsOf, type LogLine } from './log-line';

/** The size at which the file is rotated. It holds about 80,000 lines. */
const FILE_BYTES_MAX = 16 * 2 ** 20;
/**
 * The events about mistyped settings. Every level but `silent` shows them, because the person at the terminal
 * made the mistake.
 */
const MISTYPED: readonly LogEvent[] = ['settings.ignored', 'settings.suspicious'];
/** The events that report the end of a problem about which the node has warned. */
const RECOVERIES: readonly LogEvent[] = ['member.healthy', 'member.readmitted', 'appends.accepted'];
/** The number of lines that `tail` returns, enough for an error with its stack. */
const TAIL_LINES = 15;

const pretty = prettyFactory({
  colorize: process.stdout.isTTY,
  ignore: 'pid,hostname,node,role',
  translateTime: 'SYS:HH:MM:ss',
  singleLine: true,
});

export class NodeLog {
  /**
   * True once the node's current process has logged that it listens. `Node` resets it when the process exits.
   */
  hasListened = false;
  private recent: string[] = [];
  private isWritable = true;
  private fileBytes = 0;

  /**
   * @param level the lowest level that the terminal shows
   * @param show prints whole lines on the terminal
   */
  constructor(
    private readonly node: string,
    readonly path: string,
    public level: LogLevel,
    private readonly show: (text: string) => void,
  ) {
    this.write(() => mkdirSync(dirname(path), { recursive: true, mode: PRIVATE_FOLDER_MODE }));
    for (const old of [path, `${path}.1`]) this.write(() => rmSync(old, { force: true }));
  }

  /** Handles one line of the node's stdout or stderr. */
  take(line: string): void {
    this.write(() => this.append(`${line}\n`));
    const fields = fieldsOf(line);
    const { level = null, event } = fields ?? {};
    this.hasListened ||= event === 'http.listening';
    const isReplication = fields?.event?.startsWith('replication.') === true;
    const readable = readableOf(line, fields, isReplication);
    this.recent = [...this.recent, readable].slice(-TAIL_LINES);
    const isSevere = level === null || level >= (pino.levels.values[this.level] ?? Number.POSITIVE_INFINITY);
    // A member's first sign of life also logs `member.healthy`, with `silentMs` null. That is not a recovery.
    const isRecovery = RECOVERIES.some((each) => each === event) && fields?.silentMs !== null;
    const isNews = isReplication || isRecovery;
    const isMistyped = MISTYPED.some((each) => each === event) && this.level !== 'silent';
    if (isSevere || isMistyped || (isNews && this.level === 'warn')) this.show(prefixed(`${this.node} | `, readable));
  }

  /** Returns the last lines, indented and whatever their level, to explain an exit. */
  tail(): string {
    return prefixed('    ', this.recent.join('\n'));
  }

  /**
   * Clears the tail before a restart, because the lines of the previous process would not explain the next
   * exit.
   */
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

  /**
   * Runs a file operation. The first failure, such as a full disk, is reported and ends all writing to the
   * file. The node keeps running, and the terminal still shows its lines.
   */
  private write(action: () => void): void {
    try {
      if (this.isWritable) action();
    } catch (error) {
      this.isWritable = false;
      this.show(`${this.path} cannot be written: ${messageOf(error)}`);
    }
  }
}

function readableOf(line: string, fields: LogLine | null, isReplication: boolean): string {
  if (fields === null) return line;
  return isReplication ? timed(fields) : pretty(line).trimEnd();
}

/** Formats a line as `[HH:MM:SS.mmm] event name=value …`, in local time. */
function timed(line: LogLine): string {
  const localTime = new Date(line.time).toTimeString().slice(0, 8);
  // `line.time` is an ISO 8601 text that ends in `.mmmZ`.
  const fraction = line.time.slice(-5, -1);
  return `[${localTime}${fraction}] ${compact(line)}`;
}

function prefixed(prefix: string, text: string): string {
  return text.replace(/^/gm, prefix);
}
