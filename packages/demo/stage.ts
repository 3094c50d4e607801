/**
 * Provides the operations with which a step of the demo (see steps.ts) acts on its cluster, and checks what
 * the nodes answer, list and log.
 */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { messageOf } from '#launcher/broker/launch-error';
import { retry } from '#launcher/broker/retry';
import { fieldsOf, type LogLine } from '#launcher/log-line';
import type { LaunchedLog } from '#testing/launch-log';
import type { Faults } from '#testing/start-log';
import type { Action, Health, HttpResponse, Lists, Request, Screen } from './screen';

export const NODES = ['master', 'secondary-1', 'secondary-2'] as const;
type Name = (typeof NODES)[number];

/**
 * The timeout of each request and each wait. A step normally waits 5 s at most; the rest allows for a busy
 * machine.
 */
export const WAIT_MS_MAX = 20_000;
const POLL_INTERVAL_MS = 50;

/** A log line that a step expects: the node, the event, and optionally some of the line's fields. */
export type Expected = readonly [Name, string, Readonly<Record<string, unknown>>?];

/** Throws an `Error` with the message `failure` unless the condition holds. */
export function check(holds: boolean, failure: string): void {
  if (!holds) throw new Error(failure);
}

/**
 * The cluster of one step. A method that waits for something rejects if it does not happen within
 * `WAIT_MS_MAX`.
 */
export class Stage {
  /** Log lines from before this time belong to the start of the cluster, and are ignored. */
  private readonly beganAt = new Date().toISOString();

  constructor(
    private readonly log: LaunchedLog,
    private readonly screen: Screen,
    private readonly signal: AbortSignal,
  ) {}

  note(text: string): void {
    this.screen.note(text);
  }

  control(action: Action, name: Name): Promise<void> {
    return this.screen.control(action, this.log.launcher.node(name));
  }

  async inject(name: Name, faults: Faults): Promise<void> {
    const { status } = await this.send(name, { method: 'PUT', path: '/faults', body: faults });
    check(status === 200, `${name} answered PUT /faults with ${status}`);
  }

  post(
    body: { readonly message: string; readonly w?: number; readonly id?: string },
    isBackground = false,
  ): Promise<HttpResponse> {
    return this.send('master', { method: 'POST', path: '/messages', body, isBackground });
  }

  /**
   * Checks that the append succeeded, that at least these nodes acknowledged it, and that it took at least
   * `delayMs`.
   */
  async expectAcks(sent: Promise<HttpResponse>, acks: readonly Name[], delayMs = 0): Promise<void> {
    const { status, body, elapsedMs } = await sent;
    check(status === 201, `the append was answered with ${status}, not 201`);
    const hasAllAcks = acks.every((name) => body.acks?.includes(name));
    check(hasAllAcks, `the append was acknowledged by ${body.acks?.join(', ')}, not by ${acks.join(', ')}`);
    check(elapsedMs >= delayMs, `the append returned before the delay of ${delayMs} ms had passed`);
  }

  /** Prints the messages of every node, and checks those of the nodes in `expected` without waiting. */
  async expectLists(expected: Lists): Promise<void> {
    const lists = await this.readLists();
    this.screen.lists(lists);
    compare(lists, expected);
  }

  /** Waits until the nodes list these messages, without printing them. */
  awaitLists(expected: Lists): Promise<void> {
    return this.until(async () => compare(await this.readLists(), expected));
  }

  /** Waits until the node's reorder buffer holds this many records. */
  awaitBuffered(name: Name, count: number): Promise<void> {
    return this.until(async () => {
      const { buffered } = await this.get<{ readonly buffered: number }>(name, '/health');
      check(buffered === count, `${name} buffers ${buffered} entries, not ${count}`);
    });
  }

  /**
   * Waits until the master's `/health` reports these statuses for itself and its secondaries, and prints
   * them.
   */
  async awaitHealth(status: string, secondaries: readonly string[]): Promise<void> {
    this.screen.health(await this.until(() => this.requireHealth([status, ...secondaries])));
  }

  /** Waits for these log lines, without printing them. Returns them in chronological order. */
  awaitLogs(...expected: readonly Expected[]): Promise<LogLine[]> {
    return this.until(async () => {
      const lines = (await Promise.all(NODES.map((name) => this.readLog(name)))).flat();
      const found = expected.map((each) => take(lines, each));
      return found.sort((a, b) => a.time.localeCompare(b.time));
    });
  }

  /** Waits for these log lines, and prints them. */
  async expectLogs(...expected: readonly Expected[]): Promise<void> {
    this.screen.logs(await this.awaitLogs(...expected));
  }

  private send(name: Name, request: Omit<Request, 'node'>): Promise<HttpResponse> {
    const node = this.log.launcher.node(name);
    return this.screen.send({ node, ...request }, this.signalWithTimeout()).catch((cause: unknown) => {
      throw new Error(`${name} did not answer ${request.method} ${request.path}: ${messageOf(cause)}`, { cause });
    });
  }

  private async requireHealth(expected: readonly string[]): Promise<Health> {
    const health = await this.get<Health>('master', '/health');
    const statuses = [health, ...health.secondaries].map(({ status }) => status);
    check(isDeepStrictEqual(statuses, expected), `/health says ${statuses.join(', ')}, not ${expected.join(', ')}`);
    return health;
  }

  private async readLists(): Promise<Lists> {
    const listOf = async (name: Name): Promise<[Name, string[] | null]> => {
      if (this.log.launcher.node(name).state !== 'running') return [name, null];
      const entries = await this.get<readonly { readonly message: string }[]>(name, '/messages');
      return [name, entries.map(({ message }) => message)];
    };
    return Object.fromEntries(await Promise.all(NODES.map(listOf)));
  }

  private async readLog(name: Name): Promise<LogLine[]> {
    const text = await readFile(join(this.log.settings.dataDir, 'logs', `${name}.log`), 'utf8').catch(() => '');
    const lines = text.split('\n').flatMap((line) => fieldsOf(line) ?? []);
    return lines.filter(({ time }) => time >= this.beganAt);
  }

  private async get<Body>(name: Name, path: string): Promise<Body> {
    const response = await fetch(this.log.launcher.node(name).url + path, { signal: this.signalWithTimeout() });
    check(response.ok, `${name} answered GET ${path} with ${response.status}`);
    return (await response.json()) as Body;
  }

  private until<T>(attempt: () => Promise<T>): Promise<T> {
    return retry(attempt, { boundMs: WAIT_MS_MAX, everyMs: POLL_INTERVAL_MS, signal: this.signal });
  }

  /** Returns a signal that aborts with the step, or after `WAIT_MS_MAX`. */
  private signalWithTimeout(): AbortSignal {
    return AbortSignal.any([this.signal, AbortSignal.timeout(WAIT_MS_MAX)]);
  }
}

function compare(lists: Lists, expected: Lists): void {
  for (const [name, list] of Object.entries(expected))
    check(
      isDeepStrictEqual(lists[name], list),
      `${name} lists ${JSON.stringify(lists[name])}, not ${JSON.stringify(list)}`,
    );
}

/**
 * Removes and returns the first line that matches, and throws if there is none. A line about a range of
 * entries (`first` to `seq`) matches every seq in that range.
 */
function take(lines: LogLine[], [node, event, facts = {}]: Expected): LogLine {
  const has = (line: LogLine, [name, value]: [string, unknown]): boolean =>
    name === 'seq'
      ? Number(line.first ?? line.seq) <= Number(value) && Number(value) <= Number(line.seq)
      : line[name] === value;
  const fits = (line: LogLine): boolean =>
    line.node === node && line.event === event && Object.entries(facts).every((fact) => has(line, fact));
  const at = lines.findIndex(fits);
  // If a reader of docs/code-tour.md breaks deduplication, the node rejects a batch as conflicting with its
  // log. The error message then names that event too.
  const isContradicted = lines.some((line) => line.node === node && line.event === 'entries.contradiction');
  const hint = isContradicted ? ', but entries.contradiction' : '';
  check(at >= 0, `${node} has not logged ${event} ${JSON.stringify(facts)}${hint}`);
  return lines.splice(at, 1)[0] as LogLine;
}
