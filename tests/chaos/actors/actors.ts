/** Runs the rounds of all actors side by side until the faults have ended. */
import { setMaxListeners } from 'node:events';
import { setTimeout as pause } from 'node:timers/promises';
import type { SeededRandom } from '#simulator/seeded-random';
import { hasSucceeded, LASTING, type Operation } from '../answers/call';
import { RETRY_MS } from '../answers/rules';
import type { Observer } from '../observer';
import type { Actor, ActorParts } from './actor';
import { APPENDER, ARCHIVER, EXPORTER, IMPORTER } from './cli-actors';
import { READER, SESSION, WAITER, WRITER } from './client-actors';
import { QUIET_HOST, STANDBY_HOST } from './consumer-actors';
import { DEFAULT_READER } from './default-actors';
import { filteredTail, subscriber } from './feed-actors';
import { SnapshotStore } from './snapshot-store';
import { CONSUMER_HOST, SHARING_READER, STREAM_READER, STREAM_WRITER } from './stream-actors';
import { FILTER_READER, UPDATER } from './update-actors';

/** A link's faults hold up all updates of a client, so most updates come from one that bypasses the links. */
const DIRECT_UPDATER: Actor = { ...UPDATER, restMsMax: 400, service: 'direct', isDirect: true };

const ACTORS: Readonly<Record<string, Actor>> = {
  'writer-1': WRITER,
  'writer-2': WRITER,
  waiter: WAITER,
  session: SESSION,
  reader: READER,
  'default-reader': DEFAULT_READER,
  'direct-default-reader': { ...DEFAULT_READER, isDirect: true },
  'stream-writer-1': STREAM_WRITER,
  'stream-writer-2': STREAM_WRITER,
  'stream-reader': STREAM_READER,
  'sharing-reader': SHARING_READER,
  'consumer-1': CONSUMER_HOST,
  'consumer-2': CONSUMER_HOST,
  ...several('updater', 8, (at) => ({ ...UPDATER, service: `carts-${at % 4}` })),
  ...several('direct-updater', 10, () => DIRECT_UPDATER),
  'standby-1': STANDBY_HOST,
  'standby-2': STANDBY_HOST,
  'standby-3': STANDBY_HOST,
  'quiet-consumer': QUIET_HOST,
  'log-subscriber': subscriber('whole log', {}),
  'filter-subscriber': subscriber('paid carts', { prefix: 'cart-', types: ['paid', 'removed'] }),
  'stream-subscriber': subscriber('one account', { stream: 'account-1' }),
  'prefix-tail': filteredTail('carts', { prefix: 'cart-' }),
  'type-tail': filteredTail('payments', { types: ['paid'], positions: false }),
  'filter-reader': FILTER_READER,
  appender: APPENDER,
  importer: IMPORTER,
  exporter: EXPORTER,
  archiver: ARCHIVER,
};

/** After the last fault: several times the longest retry budget, that of the CLI. */
const FINISH_MS = 120_000;
const LATE_REST_MS = 500;

interface ActorsParts extends Pick<ActorParts, 'cluster' | 'journal' | 'trimmer' | 'random'> {
  readonly observer: Observer;
}

export class Actors {
  running: Promise<unknown> = Promise.resolve();
  private readonly stopping = new AbortController();
  private readonly snapshots = new SnapshotStore();
  private readonly clients = new Map<string, ActorParts['client']>();
  private isOver = false;

  constructor(private readonly parts: ActorsParts) {}

  start(): void {
    // The lifetime of an instance that has failed still listens.
    setMaxListeners(0, this.stopping.signal);
    for (const { hold } of Object.values(ACTORS)) if (hold !== undefined) this.parts.trimmer.release(hold, 0);
    this.running = Promise.all(Object.entries(ACTORS).map(([name, actor]) => this.play(name, actor)));
  }

  /** Waits for the open calls. One that outlasts the wait stays open in the journal. */
  async stop(): Promise<void> {
    this.stopping.abort();
    await Promise.race([this.running, pause(FINISH_MS, null, { ref: false })]);
    this.isOver = true;
  }

  private async play(actor: string, { operations, restMsMax, service = actor, isDirect, round }: Actor): Promise<void> {
    const { cluster, journal } = this.parts;
    const { signal } = this.stopping;
    const random = this.parts.random.split(actor);
    const urls = (): string[] => this.drawUrls(random);
    const newClient = (listed = urls()): ActorParts['client'] =>
      new cluster.product.library.RlogClient({
        urls: listed,
        retryMs: RETRY_MS,
        fetch: isDirect ? this.directFetch : undefined,
      });
    const client = this.clients.get(service) ?? newClient();
    this.clients.set(service, client);
    const parts = { ...this.parts, actor, random, urls, client, newClient, snapshots: this.snapshots, healed: signal };
    while (await pause(random.below(restMsMax), true, { signal }).catch(() => false)) await round(parts);
    // On a slow machine, faults can cover every round of a short run.
    const hasDone = (operation: Operation): boolean => {
      const calls = journal.calls.filter((call) => call.actor === actor && call.operation === operation);
      return calls.some(hasSucceeded) && (!LASTING.includes(operation) || calls.some(({ catchUp }) => catchUp));
    };
    while (!this.isOver && !operations.every(hasDone)) {
      await round(parts);
      await pause(LATE_REST_MS);
    }
  }

  /** Sends a request for a link to its node, whose own address changes at each restart. */
  private readonly directFetch: typeof fetch = (input, init) => {
    const { cluster } = this.parts;
    const { origin, pathname, search } = new URL(String(input));
    const node = cluster.cast.nodes.find((each) => cluster.linkOf(each).url === origin);
    return fetch(`${(node && cluster.urlOf(node)) ?? origin}${pathname}${search}`, init);
  };

  /** Half of the time the node that lags most comes first: its answers are the likeliest to be stale. */
  private drawUrls(random: SeededRandom): string[] {
    const { cluster, observer } = this.parts;
    const nodes = random.shuffle(cluster.cast.nodes);
    const positionOf = (node: string): number => observer.latest(node)?.position ?? 0;
    if (random.chance(0.5)) nodes.sort((a, b) => positionOf(a) - positionOf(b));
    return nodes.map((node) => cluster.linkOf(node).url);
  }
}

function several(name: string, count: number, actorAt: (at: number) => Actor): Record<string, Actor> {
  return Object.fromEntries(Array.from({ length: count }, (_, at) => [`${name}-${at + 1}`, actorAt(at)]));
}
