import { EVENT } from '#bench/load/events';
import { type AppendClient, LOADS, type StreamEvent } from '#bench/peers/peer';
import { Workload } from '#bench/peers/workload';

const STREAMS = 200;

/** A filled log in memory. `distort` changes what each read returns. */
async function filled(distort = (events: StreamEvent[]) => events) {
  const log: StreamEvent[] = [];
  const touched: string[] = [];
  const eventsOf = (stream: string) => {
    touched.push(stream);
    return distort(log.filter((event) => event.stream === stream));
  };
  const client: AppendClient = {
    append: async () => undefined,
    close: () => undefined,
    streams: {
      read: async (stream, evolve) => eventsOf(stream).reduce(evolve, 0),
      update: async (stream, evolve, decide) => {
        const events = eventsOf(stream);
        log.push({ stream, version: events.length + 1, message: decide(events.reduce(evolve, 0)) });
      },
      extend: async (streams, version) =>
        void log.push(...streams.map((stream) => ({ stream, version, message: EVENT }))),
    },
  };
  const workload = new Workload(STREAMS);
  await workload.fill([client, client, client]);
  return { log, touched, client, workload };
}

describe('the workload of a comparison', () => {
  it('fills interleaved streams of 20 events', async () => {
    const { log } = await filled();
    expect(log.map(({ version }) => version)).toEqual(
      Array.from({ length: 20 * STREAMS }, (_, at) => Math.floor(at / STREAMS) + 1),
    );
  });

  it('gives a system without streams as many events', async () => {
    let events = 0;
    const append = async ({ lines }: { readonly lines: number }) => (events += lines);
    await new Workload(STREAMS).fill([{ append, close: () => undefined }]);
    expect(events).toBe(20 * STREAMS);
  });

  it('takes every stream once before it repeats one, and expects what the updates added', async () => {
    const { log, touched, client, workload } = await filled();
    for (let at = 0; at < STREAMS + 1; at += 1) await workload.perform(LOADS.update, client);
    expect(new Set(touched.slice(0, STREAMS)).size).toBe(STREAMS);
    expect(log.at(-1)).toMatchObject({ stream: touched[0], version: 22 });
  });

  it.each<[string, (events: StreamEvent[]) => StreamEvent[], RegExp]>([
    ['a missing last event', (events) => events.slice(0, -1), /19 events of order-\d+ were read, not 20/],
    ['the wrong order', (events) => events.toReversed(), /version 1 of order-\d+ was read as/],
    ['another stream', (events) => events.map((event) => ({ ...event, stream: 'other' })), /was read as/],
    ['another message', (events) => events.map((event) => ({ ...event, message: '' })), /was read as/],
  ])('fails for %s', async (_, distort, error) => {
    const { client, workload } = await filled(distort);
    await expect(workload.perform(LOADS.read, client)).rejects.toThrow(error);
    await expect(workload.perform(LOADS.update, client)).rejects.toThrow(error);
  });
});
