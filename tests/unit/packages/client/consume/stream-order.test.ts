import * as fc from 'fast-check';
import { inStreamOrder } from '#client/consume/stream-order';

test('each step runs once, within the limit, and is the lowest whose streams are free', async () => {
  const unit = fc.array(fc.constantFrom('a', 'b', 'c', 'd', undefined), { minLength: 1, maxLength: 3 });
  const property = fc.property(
    fc.scheduler(),
    fc.array(unit),
    fc.integer({ min: 1, max: 4 }),
    async (scheduler, units, limit) => {
      const steps = units.map((streams, seq) => ({ seq, entries: streams.map((stream) => ({ stream })) }));
      const states = units.map(() => 'waiting');
      const isFree = (seq) =>
        units
          .slice(0, seq)
          .every((earlier, at) => states[at] === 'done' || !earlier.some((stream) => units[seq].includes(stream)));
      const wrong = [];
      const work = async ({ seq }) => {
        if (seq !== states.findIndex((state, at) => state === 'waiting' && isFree(at))) wrong.push(seq);
        states[seq] = 'running';
        if (states.filter((state) => state === 'running').length > limit) wrong.push(seq);
        await scheduler.schedule(Promise.resolve());
        states[seq] = 'done';
      };
      await scheduler.waitFor(inStreamOrder(steps, limit, work));
      expect({ wrong, states }).toEqual({ wrong: [], states: units.map(() => 'done') });
    },
  );
  await fc.assert(property);
});
