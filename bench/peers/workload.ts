/**
 * The operations on one system's log, and the checks of their results. The log holds streams of
 * interleaved events. Each read or update takes another stream, never one that is in use, so the
 * version that it must find is known.
 */
import { EVENT } from '../load/events';
import { type AppendClient, type Evolve, LOADS, type Load } from './peer';

export const EVENTS_PER_STREAM = 20;

/** A prime, so that all streams get their turn and consecutive ones lie far apart in the log. */
const STRIDE = 7_919;

export class Workload {
  private readonly versions: Uint32Array;
  private readonly inUse = new Set<number>();
  private last = 0;

  /** @param streams more than there are clients, and a multiple of the lines of a bulk */
  constructor(
    private readonly streams: number,
    private readonly events: number = EVENTS_PER_STREAM,
    private readonly prefix: string = 'order-',
  ) {
    this.versions = new Uint32Array(streams).fill(events);
  }

  /** The events of the fill. */
  get size(): number {
    return this.streams * this.events;
  }

  /** Appends one version of all streams at a time. A client without streams appends as many events. */
  async fill(clients: readonly AppendClient[]): Promise<void> {
    const { lines } = LOADS.bulk;
    for (let version = 1; version <= this.events; version += 1) {
      let next = 0;
      const fillThrough = async (client: AppendClient): Promise<void> => {
        while (next < this.streams) {
          const names = Array.from({ length: lines }, (_, at) => this.prefix + (next + at));
          next += lines;
          await (client.streams?.extend(names, version) ?? client.append(LOADS.bulk));
        }
      };
      await Promise.all(clients.map(fillThrough));
    }
  }

  /** Creates each stream whole: an event store has no append to many streams. */
  async create(clients: readonly AppendClient[]): Promise<void> {
    let next = 0;
    const createThrough = async ({ commands }: AppendClient): Promise<void> => {
      if (commands === undefined) throw new Error('a client without commands cannot create streams');
      while (next < this.streams) await commands.create(this.prefix + next++, this.events);
    };
    await Promise.all(clients.map(createThrough));
  }

  /** One operation of the load. @throws Error for a wrong result */
  perform(load: Load, client: AppendClient): Promise<unknown> {
    return load.operation === 'append' ? client.append(load) : this.onNextStream(load, client);
  }

  private async onNextStream(load: Load, { streams, commands }: AppendClient): Promise<void> {
    const { operation } = load;
    const updater = operation === 'command' ? commands : streams;
    if (streams === undefined || updater === undefined) throw new Error(`this client cannot ${operation}`);
    const at = this.take();
    const [stream, expected = 0] = [this.prefix + at, this.versions[at]];
    const evolve: Evolve = (version, event) => {
      if (event.stream === stream && event.version === version + 1 && event.message === EVENT) return version + 1;
      throw new Error(`version ${version + 1} of ${stream} was read as ${JSON.stringify(event)}`);
    };
    const decide = (version: number): string => {
      if (version !== expected) throw new Error(`${version} events of ${stream} were read, not ${expected}`);
      return EVENT;
    };
    if (operation === 'read') decide(await streams.read(stream, evolve, load));
    else {
      await updater.update(stream, evolve, decide);
      this.versions[at] = expected + 1;
    }
    this.inUse.delete(at);
  }

  private take(): number {
    do this.last = (this.last + STRIDE) % this.streams;
    while (this.inUse.has(this.last));
    this.inUse.add(this.last);
    return this.last;
  }
}
