/** Words the preview and the result of `rlog erase`. */
import type { EraseSelection, Erasure } from '#client/erase';
import { entryCount, inOneLine } from '../io/output';

export const NOTHING_LEFT = 'Nothing is left to erase.';

export function previewText(count: Erasure, { prefix = [], before }: EraseSelection): string {
  const { names, streams, notices } = count;
  const bound = before instanceof Date ? ` from before ${before.toISOString()}` : '';
  const openEnded = [prefix].flat().find((each) => /[A-Za-z0-9]$/.test(each));
  return [
    `This erases ${amountOf(count)}${bound}${names.length > 0 ? ':' : '.'}`,
    ...names.map((name) => `  ${inOneLine(name)}`),
    ...(streams > names.length ? [`  and ${streams - names.length} more`] : []),
    ...(openEnded === undefined ? [] : [`A prefix is plain text: ${openEnded} also matches ${openEnded}0.`]),
    ...(notices > 0 ? [`${streamCount(notices)} will get a notice.`] : []),
    'There is no undo. Messages and headers go; ids, types and stream names stay.',
  ].join('\n');
}

export function resultText(erased: Erasure): string {
  const done =
    erased.entries + erased.trimmed > 0
      ? `Erased ${amountOf(erased)}. No member has the data.`
      : 'Every member has finished all erasures.';
  return [done, ...laterLines(erased)].join('\n');
}

export function unfinishedText(erased: Erasure): string {
  const advice =
    'These members finish by themselves, an absent one when it returns. Repeat the command to wait for them.';
  return [advice, ...laterLines(erased), copiesText(erased.copies)].join('\n');
}

export function copiesText({ standbys, removed, committedStream, rejectedQueue }: Erasure['copies']): string {
  const copies = [
    'backups and exports: take a full backup, and delete the earlier ones',
    "the broker's files",
    ...standbys.map((node) => `the folder of the standby ${node}`),
    ...removed.map((node) => `the folder of the removed node ${node}`),
    ...(committedStream === null ? [] : [`the committed stream ${committedStream}`]),
    ...(rejectedQueue === null ? [] : [`the rejected queue ${rejectedQueue}`]),
    'read models and snapshots that your programs have stored',
  ];
  const head = "These copies are not the members', and may still have the data (docs/operations/erasure.md):";
  return [head, ...copies.map((copy) => `  ${inOneLine(copy)}`)].join('\n');
}

function laterLines({ later, upTo }: Erasure): string[] {
  if (later === 0) return [];
  return [
    `Not erased: ${entryCount(later)} that came after the count, above seq ${upTo}. Stop their producer, and repeat.`,
  ];
}

function amountOf({ entries, trimmed, streams, hasMoreStreams }: Erasure): string {
  const hidden = trimmed > 0 ? ` and ${trimmed} trimmed` : '';
  const within = streams > 0 ? ` in ${hasMoreStreams ? 'more than ' : ''}${streamCount(streams)}` : '';
  return `${entryCount(entries)}${hidden}${within}`;
}

function streamCount(count: number): string {
  return count === 1 ? '1 stream' : `${count} streams`;
}
