/**
 * Parses the arguments that name one entry, as in `rlog get`, `rlog await` and `rlog history`.
 *
 * A failover can give the seq of an uncommitted entry to another entry. The user can therefore add the
 * expected epoch or id, either as `SEQ:EPOCH:ID` or with `--epoch` and `--id`.
 */
import type { Position } from '#client/position';
import { selector } from '#process/cli/program';
import { textField } from '#process/setting-fields';
import { parsePosition } from '#protocol/position';
import { WrongUse } from '../io/outcome';
import { given, numberField, seqIn } from './command';

export const IDENTITY = {
  '--id': selector('ID', 'fail unless the entry has this id', textField(null)),
  '--epoch': selector('N', 'fail unless the entry has this epoch; SEQ:EPOCH:ID gives all three', numberField(1)),
};

interface Identity {
  readonly '--id': string | null;
  readonly '--epoch': number | null;
}

/**
 * Parses the operand and the options. The returned `entry` is a bare seq unless an id or an epoch was given.
 * @throws WrongUse
 */
export function entryIn(text: string, values: Identity): { readonly seq: number; readonly entry: number | Position } {
  const seq = seqIn(text.split(':')[0]);
  const flags = given({ id: values['--id'], epoch: values['--epoch'] });
  const hasFlags = Object.keys(flags).length > 0;
  if (!text.includes(':')) return { seq, entry: hasFlags ? { seq, ...flags } : seq };
  if (hasFlags) throw new WrongUse('give either SEQ:EPOCH:ID, or --id and --epoch');
  const entry = parsePosition(text);
  if (entry === null) throw new WrongUse(`"${text}" is not a position: write SEQ:EPOCH:ID, SEQ:EPOCH or SEQ::ID`);
  return { seq, entry };
}
