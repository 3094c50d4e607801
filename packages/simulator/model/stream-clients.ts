/**
 * Simulates the clients that use streams:
 *
 * - Writers append to several streams at once, and may expect the versions that they have read at any node.
 * - Readers read pages of a stream at any node.
 * - A consumer turns inputs into outputs. New instances keep starting, and must fence the earlier ones, which
 *   are not stopped.
 *
 * The client library is asynchronous, so the consumer here is a model of its protocol. The chaos run uses the
 * library itself.
 */
import type { SeededRandom } from '#simulator/seeded-random';
import type { Line } from '../checks/history';
import { checkPage, readSummary, scanStream } from '../checks/stream-reads';
import type { Clients } from './clients';
import type { SimProcess } from './sim-process';
import type { World } from './world';

export const CONSUMER = { name: 'billing', input: 'orders', output: 'invoices' } as const;

const BUSY_STREAMS = [CONSUMER.input, 'account-1', 'account-2'];
/** The number of streams that are written so rarely that trims drop all their entries. */
const QUIET_STREAMS = 12;
/** The mean pause between two writes. */
const WRITE_MS = 150;
/** The mean pause between two reads. */
const READ_MS = 300;
/** The mean pause between two batches of a consumer instance. */
const BATCH_MS = 100;
/** The mean pause between the starts of two consumer instances. */
const INSTANCE_MS = 900;
/** The consumer is down once in a run, for long enough that trims can drop its position. */
const DOWNTIME_MS = 4_000;

/** One instance of the consumer. */
interface Instance {
  readonly name: string;
  /** The version that the instance expects the consumer's own stream to have. */
  readonly version: number;
  readonly position: number;
}

export class StreamClients {
  private isOver = false;
  private downtimeStartsAt = 0;

  constructor(
    private readonly world: World,
    private readonly clients: Clients,
    private readonly random: SeededRandom,
  ) {}

  start(): void {
    this.downtimeStartsAt = this.random.between(2_000, 12_000);
    this.repeat(WRITE_MS, (process) => this.write(process));
    this.repeat(READ_MS, (process) => this.read(process));
    this.repeat(INSTANCE_MS, () => this.startInstance());
  }

  stop(): void {
    this.isOver = true;
  }

  private repeat(meanMs: number, act: (process: SimProcess) => void): void {
    this.later(meanMs, (process) => {
      act(process);
      this.repeat(meanMs, act);
    });
  }

  /** Calls `act` with a random process after a random pause. If no process is running, it waits for one. */
  private later(meanMs: number, act: (process: SimProcess) => void): void {
    const { timeline, processes } = this.world;
    timeline.after(1 + this.random.below(2 * meanMs), () => {
      if (this.isOver) return;
      if (processes.size === 0) this.later(meanMs, act);
      else act(this.random.pick([...processes.values()]));
    });
  }

  private write(process: SimProcess): void {
    const { random, clients } = this;
    const versions = new Map<string, number>();
    const isConditional = random.chance(0.5);
    const lines = Array.from({ length: random.chance(0.6) ? random.between(2, 7) : 1 }, (): Line => {
      const stream = this.drawStream();
      if (!isConditional) return { stream };
      const expectedVersion = versions.get(stream) ?? readSummary(process, stream, process.head).version;
      versions.set(stream, expectedVersion + 1);
      return { stream, expectedVersion };
    });
    if (random.chance(0.2)) clients.appendEach(lines);
    else clients.appendUnit(lines);
    // A rival sends the same lines while the master is still collecting or storing the first append.
    if (random.chance(0.3)) this.later(3, () => clients.appendUnit(lines));
  }

  private read(process: SimProcess): void {
    const { random } = this;
    const stream = random.chance(0.3) ? CONSUMER.name : this.drawStream();
    const end = random.pick([process.head, process.shown.commit]);
    const from = random.chance(0.7) ? 1 + random.below(end + 2) : null;
    const limit = random.chance(0.7) ? random.between(1, 20) : null;
    // The result is not needed: the call itself checks the node's summary against a scan of its log.
    readSummary(process, stream, end);
    checkPage(process, stream, { from, limit, order: random.pick(['asc', 'desc'] as const) }, end);
  }

  /**
   * Starts a consumer instance. It reads the position and commits it unchanged, which fences all earlier
   * instances.
   */
  private startInstance(): void {
    const master = this.world.masterOf(this.world.broker.holder ?? '');
    master?.enter(() =>
      master.read(({ outcome }) => {
        if (outcome !== 'confirmed') return;
        const { version, position } = readSummary(master, CONSUMER.name, master.shown.commit);
        const instance = { name: this.random.hex(8), version, position: position ?? 0 };
        this.later(1, () => this.commit(instance, []));
      }),
    );
  }

  private handleBatch(instance: Instance, process: SimProcess): void {
    // A real consumer stops if its input was trimmed. This scan includes the trimmed entries, so that the
    // consumer keeps working for the rest of the run.
    const seqs = scanStream(process, CONSUMER.input, process.shown.commit).map(({ seq }) => seq);
    const inputs = seqs.filter((seq) => seq > instance.position).slice(0, this.random.between(1, 6));
    if (inputs.length > 0) this.commit(instance, inputs);
    else this.later(BATCH_MS, (next) => this.handleBatch(instance, next));
  }

  /**
   * Appends the outputs and the new position atomically. The instance continues only if that is acknowledged.
   */
  private commit({ name, version, position: former }: Instance, inputs: readonly number[]): void {
    const { now } = this.world;
    const isConsumerDown = now >= this.downtimeStartsAt && now < this.downtimeStartsAt + DOWNTIME_MS;
    if (isConsumerDown) return;
    const position = inputs.at(-1) ?? former;
    const outputs = inputs.map((seq) => ({ stream: CONSUMER.output, headers: { input: `${seq}`, instance: name } }));
    this.clients.appendUnit([...outputs, { stream: CONSUMER.name, expectedVersion: version, position }], () =>
      this.later(BATCH_MS, (process) => this.handleBatch({ name, version: version + 1, position }, process)),
    );
  }

  private drawStream(): string {
    return this.random.chance(0.9) ? this.random.pick(BUSY_STREAMS) : `quiet-${this.random.below(QUIET_STREAMS)}`;
  }
}
