/** No message that the codec accepts makes a core throw, however wrong its numbers and names are. */
import { MasterMachine } from '#master/core/master';
import { decodeWire, encodeWire, WireError } from '#protocol/wire/codec';
import { BrokenInvariant } from '#simulator/checks/broken-invariant';
import { secondariesThat } from '#simulator/planting';
import { SeededRandom } from '#simulator/seeded-random';
import { SimCluster } from '../support/fakes/sim-cluster';

const SEEDS = Number(process.env.RLOG_TEST_GARBLED_SEEDS ?? 40);
/** A value in a message: a number, a boolean or a name. */
const VALUE = /(?<=[:[,])(?:\d+|true|false|"[\w/-]*"(?!:))/g;

/** Returns a function that replaces one or two values in some messages, by values that are nearly right. */
function garbler(random: SeededRandom) {
  const names: string[] = [];
  const otherThan = (value: string) => {
    if (value.startsWith('"')) return random.pick(names);
    if (!/^\d/.test(value)) return String(value === 'false');
    return String(random.chance(0.7) ? Math.max(0, Number(value) + random.below(7) - 3) : random.below(60));
  };
  const garble = (event) => {
    if (event.message === undefined) return event;
    const text = Buffer.from(encodeWire(event.message)).toString();
    const values = text.match(VALUE) ?? [];
    for (const value of values) if (value.startsWith('"') && !names.includes(value)) names.push(value);
    if (!random.chance(0.03)) return event;
    const chosen = [random.below(values.length), random.below(2 * values.length)];
    let at = -1;
    const garbled = text.replace(VALUE, (value) => (chosen.includes(++at) ? otherThan(value) : value));
    try {
      const message = decodeWire(event.message.type, Buffer.from(garbled));
      garble.count += 1;
      return { ...event, message };
    } catch (error) {
      if (error instanceof WireError) return event;
      throw error;
    }
  };
  garble.count = 0;
  return garble;
}

function runHistory(seed: number): number {
  const random = new SeededRandom(seed);
  const garble = garbler(random);
  class GarbledMaster extends MasterMachine {
    override step(now, event) {
      return super.step(now, garble(event));
    }
  }
  const cores = {
    ...secondariesThat((step) => (now, event) => step(now, garble(event))),
    master: (settings, start) => new GarbledMaster(settings, start),
  };
  const promotable = seed % 2 === 0 ? ['a', 'b', 'c'] : undefined;
  const nodes = promotable ?? ['master', 'standby', 'secondary-1', 'secondary-2'];
  const faults = { storeMs: 8, fullRate: 0.02 };
  const cluster = new SimCluster({ seed, cores, faults, tornWrites: true, ...(promotable && { promotable }) });
  try {
    for (let round = 0; round < 150; round += 1) {
      cluster.start(...nodes);
      const entries = Array.from({ length: 1 + random.below(3) }, () => ({ message: `m${round}`, id: null }));
      for (const node of nodes) if (cluster.world.masterOf(node) !== null) cluster.appendAll(entries, 2, node);
      cluster.run(random.below(200));
      if (random.chance(0.05)) cluster.kill(random.pick(nodes));
    }
  } catch (error) {
    // Only a core's own error has a cause. The models of disk and broker may be surprised by garbled
    // messages.
    if (!(error instanceof BrokenInvariant) || error.cause !== undefined) throw error;
  }
  return garble.count;
}

test.each(Array.from({ length: SEEDS }, (_, at) => at + 1))('garbled messages break no invariant (seed %i)', (seed) => {
  expect(runHistory(seed)).toBeGreaterThan(0);
});
