/**
 * Looks at every node a few times a second: where it stands, and what a reader sees that asks for
 * what is committed. The committed entries have to be 1…k without a gap, and at each seq the same
 * at every look at every node (S1, S2, S6). A node may show another log, under that log's id: each
 * log is judged by itself. What was trimmed is remembered, for those who judge the whole log.
 */
import { setTimeout as pause } from 'node:timers/promises';
import type { Entry } from '#protocol/entry';
import { logIdOf } from '#protocol/identity';
import { Violation } from '#simulator/checks/violation';
import type { ChaosCluster } from './chaos-cluster';
import type { Secrets } from './secrets';

export interface Look {
  /** Milliseconds since the beginning of the run. */
  readonly at: number;
  readonly node: string;
  /** `master` or `secondary`; '' for one that does not answer. */
  readonly role: string;
  /** `gone` for one that does not answer. */
  readonly status: string;
  readonly position: number;
  readonly epoch: number;
}

const BETWEEN_LOOKS_MS = 300;
const ANSWER_MS = 1_500;
const ENTRIES_A_LOOK = 2_000;
const READ_MS = 30_000;

export class Observer {
  readonly looks: Look[] = [];
  /** Of each log, by seq. */
  private readonly orders = new Map<string, string[]>();
  /** Which log each node has shown, and up to which seq. */
  private readonly places = new Map<string, { readonly log: string | null; readonly seq: number }>();
  private isOver = false;
  running: Promise<unknown> = Promise.resolve();

  constructor(
    private readonly cluster: ChaosCluster,
    private readonly clock: () => number,
    private readonly secrets: Secrets,
  ) {}

  start(): void {
    this.running = Promise.all(this.cluster.cast.nodes.map((node) => this.watch(node)));
    this.running.catch(() => undefined);
  }

  /** Rejects with the first thing that no reader must see. */
  async stop(): Promise<void> {
    this.isOver = true;
    await this.running;
  }

  /** Did the node not answer, or not well, at some look since then? */
  sawTrouble(node: string, since: number): boolean {
    const bad = [
      'gone',
      'disconnected',
      'joining',
      'recovering',
      'standby',
      'read-only',
      'degraded',
      'catching-up',
      'foreign',
      'removed',
    ];
    return this.looks.some((look) => look.node === node && look.at >= since && bad.includes(look.status));
  }

  /** Seq up to which the node has shown the log to this observer. */
  seenAt(node: string): number {
    return this.places.get(node)?.seq ?? 0;
  }

  /** The whole log as the node has it: what was trimmed as it was seen before, and no erased entry blank. */
  async entriesOf(node: string): Promise<Entry[]> {
    const answer = await this.cluster.ask(node, { path: '/messages', withinMs: READ_MS });
    const { 'rlog-log': log = '', 'rlog-first': first = 1 } = answer.headers;
    const trimmed = Array.from({ length: Number(first) - 1 }, (_, at) => this.known(String(log), at + 1));
    return [...trimmed, ...this.entriesIn(answer.text)];
  }

  private entriesIn(text: string): Entry[] {
    return (JSON.parse(text) as Entry[]).map(this.secrets.originalOf);
  }

  /** Trimmed entries are committed, so every branch of the log has them. */
  private known(log: string, seq: number): Entry {
    const orders = [...this.orders].filter(([each]) => logIdOf(each) === logIdOf(log));
    const text = orders.flatMap(([, order]) => order[seq] ?? [])[0];
    if (text === undefined)
      throw new Violation('S6', `entry ${seq} of ${log} was trimmed, and never shown as committed`);
    return JSON.parse(text) as Entry;
  }

  latest(node: string): Look | undefined {
    return this.looks.findLast((look) => look.node === node);
  }

  private async watch(node: string): Promise<void> {
    while (!this.isOver) {
      await this.look(node);
      await pause(BETWEEN_LOOKS_MS);
    }
  }

  private async look(node: string): Promise<void> {
    const at = this.clock();
    try {
      const health = (await this.cluster.ask(node, { path: '/health', withinMs: ANSWER_MS })).json();
      const position = Number(health.applied ?? health.head ?? 0);
      const { role, status, epoch } = health;
      this.looks.push({ at, node, role: String(role), status: String(status), position, epoch: Number(epoch ?? 0) });
      await this.read(node);
    } catch (error) {
      if (error instanceof Violation) throw error;
      this.looks.push({ at, node, role: '', status: 'gone', position: 0, epoch: 0 });
    }
  }

  private async read(node: string): Promise<void> {
    const place = this.places.get(node) ?? { log: null, seq: 0 };
    const from = place.seq + 1;
    const path = `/messages?committed=true&from=${from}&limit=${ENTRIES_A_LOOK}`;
    const answer = await this.cluster.ask(node, { path, withinMs: ANSWER_MS });
    if (answer.status === 410) {
      this.places.set(node, { ...place, seq: Number(answer.json().first) - 1 });
      return;
    }
    const log = answer.headers['rlog-log'];
    if (answer.status !== 200 || typeof log !== 'string') return;
    if (log !== place.log && from > 1) {
      // The next look begins with its first entry.
      this.places.set(node, { log, seq: 0 });
      return;
    }
    const entries = this.entriesIn(answer.text);
    for (const [at, entry] of entries.entries()) this.check({ node, log }, entry, from + at);
    this.places.set(node, { log, seq: place.seq + entries.length });
  }

  private check({ node, log }: { readonly node: string; readonly log: string }, entry: Entry, seq: number): void {
    if (entry.seq !== seq) throw new Violation('S2', `${node} shows seq ${entry.seq} where ${seq} is next`);
    const order = this.orders.get(log) ?? [];
    this.orders.set(log, order);
    const text = JSON.stringify(entry);
    const known = order[seq];
    if (known === undefined) order[seq] = text;
    else if (known !== text)
      throw new Violation('S6', `${node} shows ${text} as committed, another has shown ${known}`);
  }
}
