/** The checkers of a chaos run accept the blank of a selected entry, and no other change. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Entry } from '#protocol/entry';
import { History } from '#simulator/checks/history';
import type { Call } from '#tests/chaos/answers/call';
import { FinalLog } from '#tests/chaos/answers/final-log';
import { RULES } from '#tests/chaos/answers/rules';
import { Secrets } from '#tests/chaos/secrets';
import { TailCopy } from '#tests/chaos/tail-copy';

const entryAt = (seq: number): Entry => ({ seq, epoch: 1, id: `id-${seq}`, ts: 'now', message: `text ${seq}` });
const [SELECTED, NEIGHBOUR] = [entryAt(1), entryAt(2)];
const LOG = [SELECTED, NEIGHBOUR];
const blankOf = ({ message: _, ...kept }: Entry): Entry => ({
  ...kept,
  headers: { 'rlog-erased': 'true' },
  message: '',
});

let secrets: Secrets;

beforeEach(() => {
  secrets = new Secrets();
  secrets.recordSelected([SELECTED]);
});

function readFault(shown: readonly Entry[]): string | null | undefined {
  const copy = { entries: [...shown], isCommitted: true, first: { min: 1, max: 1 }, last: { min: 2 } };
  const calls: Call[] = [{ actor: 'reader', operation: 'read', from: 0, until: 1, copy }];
  secrets.restoreIn(calls);
  return RULES.history?.(calls[0] as Call, new FinalLog(LOG), []);
}

function tailFault(shown: readonly Entry[]): string | null {
  const copy = new TailCopy({ name: 'tail', committed: true });
  for (const entry of shown.map(secrets.originalOf))
    copy.take('node', { type: 'message', id: `${entry.seq}-1.${entry.seq}.aa.aa`, data: JSON.stringify(entry) });
  return copy.differenceTo(LOG.map((entry) => JSON.stringify(entry)));
}

test('the blank of a selected entry passes the checks of reads and tails', () => {
  const shown = [blankOf(SELECTED), NEIGHBOUR];
  expect([readFault(shown), tailFault(shown)]).toEqual([null, null]);
});

test.each<[string, readonly Entry[], number]>([
  ['the blank of an entry that was not selected', [SELECTED, blankOf(NEIGHBOUR)], 2],
  ['another message in a selected entry', [{ ...blankOf(SELECTED), message: 'mask' }, NEIGHBOUR], 1],
  ['a blank with another time', [{ ...blankOf(SELECTED), ts: 'later' }, NEIGHBOUR], 1],
  ['a blank without its mark', [{ ...SELECTED, message: '' }, NEIGHBOUR], 1],
])('%s fails the checks of reads and tails', (_, shown, seq) => {
  expect(readFault(shown)).toContain(`seq ${seq} `);
  expect(tailFault(shown)).toContain(`seq ${seq},`);
});

test('the final log may have only the blanks of selected entries, even if no reader saw an original', () => {
  const history = new History();
  for (const { message } of LOG) history.try(history.begin([message]));
  history.judge([blankOf(SELECTED), NEIGHBOUR].map(secrets.originalOf));
  expect(() => history.judge(LOG.map(blankOf).map(secrets.originalOf))).toThrow('nobody has asked to append');
});

test('the search of a folder finds an erased message, and no other', () => {
  const folder = mkdtempSync(join(tmpdir(), 'rlog-secrets-'));
  try {
    secrets.recordErased([SELECTED]);
    writeFileSync(join(folder, 'kept'), JSON.stringify([NEIGHBOUR, entryAt(10)]));
    secrets.checkGoneFrom(folder);
    writeFileSync(join(folder, 'leftover'), JSON.stringify(SELECTED));
    expect(() => secrets.checkGoneFrom(folder)).toThrow('leftover');
  } finally {
    rmSync(folder, { recursive: true });
  }
});
