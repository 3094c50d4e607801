/**
 * Readers that follow the log with the shipped client's `tail`, through the links. Now and then each
 * one starts a new client and resumes with the token of its last event. tail-copy.ts judges the
 * events; at the end each reader holds exactly the log (S9).
 */
import { setTimeout as pause } from 'node:timers/promises';
import type { TailEvent } from '#client/read/tail';
import type { Entry } from '#protocol/entry';
import { Violation } from '#simulator/checks/violation';
import type { SeededRandom } from '#simulator/seeded-random';
import type { Journal } from './answers/journal';
import { RETRY_MS } from './answers/rules';
import type { ChaosCluster } from './chaos-cluster';
import type { Secrets } from './secrets';
import { TailCopy, type TailKind } from './tail-copy';

const LEVEL_MS = 60_000;
const BETWEEN_LOOKS_MS = 200;
const STAY_MS_MAX = 12_000;
const PAUSE_MS_MAX = 200;

export interface TailCounts {
  readonly connections: number;
  readonly events: number;
  readonly resets: Readonly<Record<string, number>>;
}

const READERS: readonly TailKind[] = [
  { name: 'tail-1', committed: true, isDefault: true, namesLog: false },
  { name: 'tail-2', committed: true, namesLog: true },
  { name: 'tail-3', committed: false, namesLog: false },
];

interface TailParts {
  readonly cluster: ChaosCluster;
  readonly journal: Journal;
  readonly secrets: Secrets;
  readonly random: SeededRandom;
}

export class TailReaders {
  readonly running: Promise<unknown>;
  private readonly readers: readonly TailReader[];
  private readonly stopping = new AbortController();

  constructor(parts: TailParts) {
    this.readers = READERS.map((kind) => new TailReader(kind, { ...parts, random: parts.random.split(kind.name) }));
    this.running = Promise.all(this.readers.map((reader) => reader.run(this.stopping.signal)));
    this.running.catch(() => undefined);
  }

  get counts(): TailCounts {
    const resets: Record<string, number> = {};
    for (const reader of this.readers)
      for (const reason of reader.copy.resets) resets[reason] = (resets[reason] ?? 0) + 1;
    const sum = (of: (reader: TailReader) => number) => this.readers.reduce((total, reader) => total + of(reader), 0);
    return { connections: sum(({ connections }) => connections), events: sum(({ copy }) => copy.events), resets };
  }

  /** Resolves when every reader holds this log; all go on. Rejects with the first breach. */
  async untilLevel(log: readonly Entry[]): Promise<void> {
    const texts = log.map((entry) => JSON.stringify(entry));
    const deadline = performance.now() + LEVEL_MS;
    for (;;) {
      const difference = this.readers.flatMap(({ copy }) => copy.differenceTo(texts) ?? [])[0];
      if (difference === undefined) return;
      if (performance.now() >= deadline) throw new Violation('S9', `not within ${LEVEL_MS} ms: ${difference}`);
      await Promise.race([pause(BETWEEN_LOOKS_MS), this.running]);
    }
  }

  async stop(): Promise<void> {
    this.stopping.abort();
    await this.running;
  }
}

class TailReader {
  readonly copy: TailCopy;
  connections = 0;
  /** The node that was last asked for events. */
  private node = '';

  constructor(
    private readonly kind: TailKind,
    private readonly parts: TailParts,
  ) {
    this.copy = new TailCopy(kind);
  }

  async run(stopping: AbortSignal): Promise<void> {
    const { random } = this.parts;
    while (!stopping.aborted) {
      await this.follow(200 + random.below(STAY_MS_MAX), stopping);
      await pause(random.below(PAUSE_MS_MAX));
    }
  }

  private async follow(forMs: number, stopping: AbortSignal): Promise<void> {
    const { cluster, journal, random } = this.parts;
    const { name: actor, committed, isDefault } = this.kind;
    const options = isDefault ? {} : { committed };
    const urls = random.shuffle(cluster.links).map(({ url }) => url);
    const client = new cluster.product.library.RlogClient({ urls, retryMs: RETRY_MS, fetch: this.fetch });
    const signal = AbortSignal.any([stopping, AbortSignal.timeout(Math.ceil(forMs))]);
    const { failure } = await journal.record({ actor, operation: 'tail' }, async () => {
      // Without a position, a tail would skip trimmed entries without a reset.
      const after = this.copy.lastEventId ?? 0;
      for await (const event of client.tail({ after, ...options, signal })) this.take(event);
    });
    // Not an error of the client: the copy has rejected an event, or the tail has crashed.
    if (failure?.stored === null) throw new Violation(actor, failure.message);
  }

  private take(event: TailEvent): void {
    const data = JSON.stringify(event.type === 'entry' ? this.parts.secrets.originalOf(event.entry) : event);
    this.copy.take(this.node, { type: event.type, id: event.token, data });
  }

  /** Counts the connections, and adds `?log=`, for which the client has no option. */
  private readonly fetch: typeof fetch = (input, init) => {
    const { cluster } = this.parts;
    const url = new URL(input instanceof Request ? input.url : input);
    if (url.pathname === '/messages') {
      this.connections += 1;
      this.node = cluster.cast.nodes.find((node) => cluster.linkOf(node).url === url.origin) ?? url.origin;
      if (this.kind.namesLog && this.copy.log !== null) url.searchParams.set('log', this.copy.log);
    }
    return fetch(url, init);
  };
}
