/** What a node's log does about its beginning: trims, dropped records, and snapshots in their place. */
import { LogOutline } from '#protocol/log/outline';
import { type LogEffect, ReplicaLog } from '#protocol/log/replica-log';
import type { Control } from '#protocol/record';
import type { MessageOf } from '#protocol/wire/messages';

const SENDER = { epoch: 2, reign: 'r2', log: 'r1' };
const OPENED = { control: 'epoch', reign: 'r1', node: 'm', store: 's' } as const;

/** `e`: an epoch record, `.`: an entry, `x`: an erase record, a digit: a trim to that seq. */
function outlineOf(text: string): LogOutline {
  const outline = new LogOutline();
  let epoch = 0;
  for (const each of text) {
    if (each === 'e') epoch += 1;
    const other: Control = each === 'x' ? { control: 'erase', upTo: 1 } : { control: 'trim', first: Number(each) };
    const control: Control | null = each === 'e' ? { ...OPENED, reign: `r${epoch}` } : each === '.' ? null : other;
    const seq = outline.lastSeq + (control === null ? 1 : 0);
    outline.append({ index: outline.lastIndex + 1, epoch, seq, control });
  }
  return outline;
}

function logOf(text: string, start: { commit?: number; baseIndex?: number; isInMemory?: boolean } = {}): ReplicaLog {
  return new ReplicaLog({ outline: outlineOf(text), checksum: 1, commit: 0, ...start });
}

function effectsOf(act: (out: LogEffect[]) => void): LogEffect[] {
  const out: LogEffect[] = [];
  act(out);
  return out.filter((effect) => effect.do !== 'trace' && effect.do !== 'visible');
}

const dropped = (log: ReplicaLog, isHeld = true, params = {}) =>
  effectsOf((out) => log.drop({ now: 0, hasSpace: true, isHeld: () => isHeld, ...params }, out));

describe('a trim', () => {
  test('counts once the saved commit index reaches it, and never less again', () => {
    const log = logOf('e....3.4');
    log.recordCommit(8);
    expect(log.firstSeq).toBe(1);
    log.recordCommitSaved(5, []);
    expect(log.firstSeq).toBe(1);
    log.recordCommitSaved(6, []);
    expect(log.firstSeq).toBe(3);
    log.recordCommitSaved(8, []);
    log.recordCommitSaved(6, []);
    expect(log.firstSeq).toBe(4);
  });

  test('counts after a start as far as it was saved, and what was dropped counts in any case', () => {
    expect(logOf('e....3', { commit: 6 }).firstSeq).toBe(3);
    expect(logOf('e....3', { commit: 5 }).firstSeq).toBe(1);
    const snapshot = logOf('e....', { baseIndex: 5 });
    expect([snapshot.firstSeq, snapshot.commitIndex]).toEqual([5, 5]);
  });

  test('lets the store drop the records once, when nobody needs them', () => {
    const log = logOf('e....3', { commit: 6 });
    expect(dropped(log, false)).toEqual([]);
    expect(dropped(log)).toEqual([{ do: 'drop', index: 3 }]);
    expect(dropped(log)).toEqual([]);
    expect(dropped(logOf('e....', { commit: 5 }))).toEqual([]);
    expect(dropped(logOf('e....3', { commit: 6, isInMemory: true }))).toEqual([]);
  });
});

describe('an exact drop', () => {
  const EXACT = { do: 'drop', index: 3, isExact: true };

  test('follows when the disk fills after a trim, and waits for nobody', () => {
    const log = logOf('e....3', { commit: 6 });
    expect(dropped(log)).toEqual([{ do: 'drop', index: 3 }]);
    expect(dropped(log, false, { hasSpace: false })).toEqual([{ ...EXACT, isUrgent: true }]);
    expect(dropped(log, false, { hasSpace: false })).toEqual([]);
  });

  test('for an announced purge waits ten minutes at most, and never passes the first entry that is kept', () => {
    const log = logOf('e....3', { commit: 6 });
    log.drops.learnPurge(5);
    expect(dropped(log, false, { now: 1 })).toEqual([]);
    expect(dropped(log, false, { now: 600_001 })).toEqual([EXACT]);
    log.recordDropped({ type: 'dropped', baseIndex: 3 });
    expect(log.drops.purgedSeq).toBe(1);
    log.recordDropped({ type: 'dropped', baseIndex: 3, exactIndex: 3 });
    expect(log.drops.purgedSeq).toBe(3);
  });

  test('is repeated after a start, when the base has reached the purge already', () => {
    const log = logOf('e....3', { commit: 6, baseIndex: 3 });
    log.drops.learnPurge(3);
    expect(dropped(log)).toEqual([EXACT]);
  });
});

test('the trim point gives up only what is saved as committed, and not on a later branch', () => {
  const firstBy = (log: string, commit: number) => {
    const replica = new ReplicaLog({ outline: outlineOf('e....'), checksum: 1, commit, trimmed: { log, first: 4 } });
    replica.followTrimPoint([]);
    return replica.firstSeq;
  };
  expect([firstBy('r1', 5), firstBy('r1', 2), firstBy('other', 5)]).toEqual([4, 2, 1]);
});

describe('a fetch of what was dropped', () => {
  const fetch = (from: number, lastEpoch: number): MessageOf<'fetch'> => {
    return { type: 'fetch', ...SENDER, node: 's1', from, lastEpoch, lastReign: lastEpoch === 0 ? '' : 'r1', limit: 9 };
  };
  const answer = (log: ReplicaLog, asked: MessageOf<'fetch'>) =>
    log.answerFetch(asked, { to: 'queue', sender: SENDER, store: 's' });

  test('is told where the log begins; what is after it is sent', () => {
    const log = logOf('e....3', { commit: 6 });
    log.recordDropped({ type: 'dropped', baseIndex: 3 });
    expect(answer(log, fetch(1, 0))).toMatchObject({ message: { type: 'trimmed', baseIndex: 3 } });
    expect(answer(log, fetch(3, 1))).toMatchObject({ message: { type: 'trimmed', baseIndex: 3 } });
    expect(answer(log, fetch(4, 1))).toMatchObject({ do: 'serve', header: { prevIndex: 3 } });
  });

  test('gets records before an erase record, but is told to skip their private checksums', () => {
    const log = logOf('e...x.');
    const searching = (from: number) => answer(log, { ...fetch(from, 1), withChecksum: true });
    expect(answer(log, fetch(5, 1))).toMatchObject({ do: 'serve' });
    expect(searching(5)).toMatchObject({ message: { type: 'trimmed', baseIndex: 4 } });
    expect(searching(6)).toMatchObject({ do: 'serve', withChecksum: true });
  });

  test('is told first where the logs part', () => {
    const log = logOf('e..e..5', { commit: 7 });
    log.recordDropped({ type: 'dropped', baseIndex: 5 });
    expect(answer(log, fetch(5, 1))).toMatchObject({ message: { type: 'diverged', endIndex: 3 } });
  });
});

describe('a snapshot', () => {
  const trimmed = (baseIndex: number) => ({ type: 'trimmed', ...SENDER, baseIndex }) as const;
  const taken = (log: ReplicaLog, baseIndex: number) =>
    effectsOf((out) => log.takeSnapshot(trimmed(baseIndex), null, out));

  test('is taken by a log that ends before the base, and by no other', () => {
    expect(taken(logOf('e..'), 4)).toEqual([{ do: 'takeSnapshot', to: null, baseIndex: 4 }]);
    expect(taken(logOf('e...'), 4)).toEqual([]);
    expect(taken(logOf('e..', { isInMemory: true }), 4)).toEqual([]);
  });

  test.each([
    ['a blank log', '', true],
    ['a part of it', 'e..', true],
    ['as much as it stands for', 'e..e.', false],
    ['more than it stands for', 'e..e..', false],
    ['records that it does not have', 'e...', false],
  ])('replaces %s: %s, %s', (_, own, isReplaced) => {
    expect(logOf(own).isWithin(outlineOf('e..e.'))).toBe(isReplaced);
  });

  test('does not replace a log that is being written', () => {
    const log = logOf('e.');
    log.append({ index: 3, epoch: 1, seq: 2, id: null, control: null, bytes: new Uint8Array(1) });
    expect(log.isWithin(outlineOf('e.....'))).toBe(false);
  });
});
