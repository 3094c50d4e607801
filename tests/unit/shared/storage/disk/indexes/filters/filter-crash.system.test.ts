import { randomOf } from '#tests/unit/shared/storage/disk/disk-harness';
import { IndexedLog } from './indexed-log';

const SELECTOR = { prefixes: ['t12.', 'rare'] };

test('a crash at every operation of a build, a merge and a purge hides no entry', async () => {
  let points = 0;
  for (let crashAt = 1, isCrashed = true; isCrashed; crashAt += 1) {
    const log = await IndexedLog.create(1);
    for (let part = 0; part < 4; part += 1) {
      await log.index();
      await log.append(4_096);
    }
    const left = log.fileSystem;
    const work = async () => {
      await log.index();
      await log.store.filters.purgeUpTo(10);
      await log.index();
    };
    left.crashAt = left.operations + crashAt;
    await work().catch((error) => expect([error.message, left.isCrashed]).toEqual([error.message, true]));
    ({ isCrashed } = left);
    const matches = log.entries.filter(({ stream }) => /^(t12\.|rare)/.test(stream)).map(({ seq }) => seq);
    for (const [at, kind] of ['power loss', 'power loss', 'kill'].entries()) {
      log.fileSystem = left.afterCrash(kind, randomOf(crashAt * 7 + at));
      await log.open();
      const proposed = new Set((await log.proposed(SELECTOR)).seqs);
      expect([crashAt, kind, matches.filter((seq) => !proposed.has(seq))]).toEqual([crashAt, kind, []]);
      // Each of the four parts may be torn, and a merge or a lookup finds one at a time.
      for (let round = 0; round < 4; round += 1) {
        await log.index();
        await log.proposed(SELECTOR);
      }
      await log.index();
      expect(await log.proposed(SELECTOR)).toEqual({ seqs: matches, scanned: 0 });
      expect(log.files.reduce((sum, path) => sum + log.fileSystem.sizeOf(path), 0)).toBeLessThanOrEqual(
        log.store.filters.status.bytes,
      );
    }
    points += 1;
  }
  expect(points).toBeGreaterThan(10);
});
