/**
 * What a restored log accepts from the clients of its ancestors. The oracle knows each entry by its unique
 * message, and compares nothing that the code under test compares.
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { historyRefusal } from '#master/core/admission/history';
import { presenceOf } from '#protocol/position';
import { controlRecord, entryRecord } from '#protocol/record';
import { judge, tokenAt } from '#protocol/resume-token';
import { MemoryLogStore } from '#storage/memory';
import { openLogStore } from '#storage/open';
import { backupBytes, FakeBackups } from '#tests/support/fakes/backups';
import { runRlog } from '#tests/support/run-rlog';

const SELF = { node: 'master', store: 's1' };
const folder = mkdtempSync(join(tmpdir(), 'rlog-lineage-'));
afterAll(() => rmSync(folder, { recursive: true }));

/** A log across its restores, and every entry that one of its clients has seen. */
class History {
  log = new FakeBackups(new MemoryLogStore());
  /** The messages of the current log. */
  messages: string[] = [];
  seen = [];
  private reigns = 0;

  get outline() {
    return this.log.store.opened;
  }

  get here() {
    const { identity: log, lastSeq: head } = this.outline;
    return { log, first: 1, head, commit: head, logHead: head };
  }

  async begin() {
    await this.elect();
    await this.control({ control: 'members', voters: [SELF], members: [] });
    await this.control({ control: 'format', format: 3 });
  }

  elect(forced = {}) {
    this.reigns += 1;
    const reign = this.reigns.toString(16).padStart(16, '0');
    return this.control({ control: 'epoch', reign, ...SELF, ...forced }, this.outline.lastEpoch + 1);
  }

  /** Adds entries in epochs of these sizes. An entry's id depends on its seq alone, as after a resend. */
  async grow(sizes: readonly number[]) {
    for (const size of sizes) {
      for (let at = 0; at < size; at += 1) {
        const { lastIndex, lastSeq, lastEpoch: epoch } = this.outline;
        const [seq, message] = [lastSeq + 1, `message ${this.seen.length}`];
        const entry = {
          seq,
          epoch,
          id: `id-${seq}`,
          ts: '2026-01-01T00:00:00.000Z',
          stream: 'user',
          version: seq,
          message,
        };
        await this.log.append(entryRecord(lastIndex + 1, entry));
        this.messages.push(message);
        this.see(seq);
      }
      await this.elect();
    }
  }

  async trim() {
    const { store } = this.log;
    if (this.outline.lastSeq < 2) return;
    await this.control({ control: 'trim', first: 2 });
    await store.saveHardState({ ...store.hardState, commit: store.durableIndex });
    const index = this.outline.indexOf(1);
    if (!(store instanceof MemoryLogStore) && index > store.baseIndex) await store.dropUpTo(index, true);
  }

  /** Takes a backup, lets `afterBackup` go on with the log, and replaces the log by its restore. */
  async restore(args: readonly string[], afterBackup: () => Promise<void>) {
    const [file, dataDir] = [join(folder, 'backup'), mkdtempSync(join(folder, 'data-'))];
    writeFileSync(file, await backupBytes(this.log));
    await afterBackup();
    await this.log.store.close();
    const ran = await runRlog(['restore', file, '--data', dataDir, '--json', ...args], {});
    expect(ran).toEqual({ ...ran, code: 0 });
    const { logName, last } = JSON.parse(ran.out);
    this.log = new FakeBackups((await openLogStore({ kind: 'disk', dataDir, logName, logId: null })).store);
    this.messages.length = last;
    for (let seq = 1; seq <= last; seq += 1) this.see(seq);
    await this.elect(args.includes('--same-log') ? { forced: true } : {});
  }

  /** The problem with which the master refuses an append, or null. */
  refusal(holds, follows) {
    const master = {
      outline: this.outline,
      epoch: { epoch: this.outline.lastEpoch },
      situation: () => ({ quorum: {} }),
    };
    return historyRefusal({ holds, order: { follows, isFailStop: true } }, master, 0)?.problem ?? null;
  }

  private see(seq: number) {
    const [token, start] = [seq, 0].map((at) => tokenAt(at, this.here, this.outline));
    this.seen.push({ token, start, message: this.messages[seq - 1] });
  }

  private control(control, epoch = this.outline.lastEpoch) {
    const { lastIndex, lastSeq: seq } = this.outline;
    return this.log.append(controlRecord({ index: lastIndex + 1, epoch, seq }, control));
  }
}

function expectOnlyCopiesHeld(history: History) {
  const { here, outline, messages } = history;
  for (const { token, start, message } of history.seen) {
    const { seq, epoch } = token;
    const isKept = messages[seq - 1] === message;
    expect({
      token,
      tail: judge(token, here, outline).verdict,
      read: presenceOf(token, here, outline, null),
      append: history.refusal([token], { seq, epoch }),
      // A writer whose last append was a repetition has a token that only names its log.
      predecessor: history.refusal([start], { seq, epoch }),
    }).toEqual({
      token,
      tail: isKept ? 'goOn' : 'reset',
      read: isKept ? 'held' : 'lost',
      append: isKept ? null : 'predecessor-lost',
      predecessor: isKept ? null : 'predecessor-lost',
    });
    if (isKept) expect(presenceOf({ seq, epoch, id: `id-${seq}` }, here, outline, `id-${seq}`)).toBe('held');
    else
      for (let other = 1; other <= outline.lastEpoch + 2; other += 1)
        expect([token, other, history.refusal([start], { seq, epoch: other })]).toEqual([
          token,
          other,
          'predecessor-lost',
        ]);
  }
}

const epochs = fc.array(fc.integer({ min: 0, max: 2 }), { minLength: 1, maxLength: 3 });
const round = fc.record({
  kept: epochs,
  lost: epochs,
  isTrimmed: fc.boolean(),
  isErased: fc.boolean(),
  omitted: fc.integer({ min: 0, max: 3 }),
});

it('a chain of restores holds exactly the entries that it has copied', async () => {
  const chain = fc.property(fc.array(round, { minLength: 2, maxLength: 3 }), async (rounds) => {
    const history = new History();
    await history.begin();
    await history.grow([2]);
    for (const { kept, lost, isTrimmed, isErased, omitted } of rounds) {
      await history.grow(kept);
      if (isTrimmed) await history.trim();
      const until = omitted === 0 ? [] : ['--until', String(Math.max(2, history.outline.lastSeq - omitted))];
      await history.restore([...until, ...(isErased ? ['--erase-stream', 'user'] : [])], () => history.grow(lost));
      expectOnlyCopiesHeld(history);
      await history.grow([1, 1, 1, 1, 1, 1]);
      expectOnlyCopiesHeld(history);
    }
    await history.log.store.close();
  });
  await fc.assert(chain, { numRuns: 30, endOnFailure: true });
});

it('the same log takes no lost predecessor for an entry of its new branch', async () => {
  const history = new History();
  await history.begin();
  await history.grow([2]);
  await history.restore(['--same-log'], () => history.grow([1, 1, 1]));
  await history.grow([2, 1, 1]);
  expectOnlyCopiesHeld(history);
  await history.log.store.close();
});

it('a receipt beyond the restored end does not name the entry that was sent again', async () => {
  const history = new History();
  await history.begin();
  await history.grow([2]);
  await history.restore([], () => history.grow([0, 1]));
  const { epoch } = history.seen[2].token;
  await history.grow([1]);
  expect(tokenAt(3, history.here, history.outline)).toMatchObject({ epoch: epoch + 1 });
  expect(presenceOf({ seq: 3, epoch, id: 'id-3' }, history.here, history.outline, 'id-3')).toBe('lost');
  await history.log.store.close();
});

it.each([
  [['--log-name', 'drill'], 'reset'],
  [['--log-name', 'drill', '--erase-stream', 'user'], 'reset'],
  [['--log-name', 'rlog'], 'goOn'],
])('after a restore with %j, the verdict on the tokens of all ancestors is %s', async (args, verdict) => {
  const history = new History();
  await history.begin();
  await history.grow([1]);
  await history.restore([], () => history.grow([]));
  const tokens = history.seen.flatMap(({ token, start }) => [token, start]);
  await history.restore(args, () => history.grow([]));
  expect(tokens.map((token) => judge(token, history.here, history.outline).verdict)).toEqual(Array(4).fill(verdict));
  await history.log.store.close();
});
