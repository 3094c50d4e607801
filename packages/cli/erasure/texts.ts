/** Words the preview and the result of `rlog erase`. */
import type { EraseOptions, Erasure } from '#client/erase';
import { entryCount, inOneLine } from '../io/output';

export function nothingLeftText({ unfinished }: Erasure, { notice }: EraseOptions): string {
  const nodes = unfinished.map(({ node }) => node).join(', ');
  return [
    'Nothing is left to erase.',
    ...(notice ? ['A stream that was erased earlier gets no further notice. If it lacks one, append that event.'] : []),
    ...(nodes === ''
      ? []
      : [inOneLine(`An earlier erasure has not finished on ${nodes}, which may still have the data.`)]),
  ].join('\n');
}

export function previewText(count: Erasure, options: EraseOptions): string {
  const { names, streams } = count;
  return [
    `This erases ${amountOf(count)}${boundOf(options)}${names.length > 0 ? ':' : '.'}`,
    ...names.map((name) => `  ${inOneLine(name)}`),
    ...(streams > names.length ? [`  and ${streams - names.length} more`] : []),
    ...prefixLines(count, options),
    ...noticeLines(count, options),
    'There is no undo. Messages and headers go; ids, types and stream names stay.',
  ].join('\n');
}

function boundOf({ before }: EraseOptions): string {
  if (before === undefined) return '';
  return before instanceof Date ? ` from before ${before.toISOString()}` : ` below the seq ${before}`;
}

/** Warns of a prefix that ends inside a word, if possible with a longer word that it has really matched. */
function prefixLines({ names }: Erasure, { prefix = [] }: EraseOptions): string[] {
  const examples = [prefix]
    .flat()
    .filter((each) => /[A-Za-z0-9]$/.test(each))
    .map((each) => {
      const longerWord = new RegExp(`^${RegExp.escape(each)}[A-Za-z0-9]+`);
      return { each, found: names.map((name) => longerWord.exec(name)?.[0]).find((word) => word !== undefined) };
    });
  const example = examples.find(({ found }) => found !== undefined) ?? examples[0];
  if (example === undefined) return [];
  return [`A prefix is plain text: ${example.each} also matches ${example.found ?? `${example.each}0`}.`];
}

function noticeLines({ notices }: Erasure, { notice, list, headers }: EraseOptions): string[] {
  if (notices === 0) return [];
  const caveat = (list ?? headers) === undefined ? '' : ', even where other entries stay';
  return [inOneLine(`${streamCount(notices)} will get the notice ${notice}${caveat}.`)];
}

export function resultText(erased: Erasure): string {
  const done =
    erased.entries + erased.trimmed > 0
      ? `Erased ${amountOf(erased)}. No member has them. The nodes log this erasure with the index ${erased.index}.`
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
    'backups and exports: take a full backup, and delete the earlier ones (rlog backup DIR takes one, and names them)',
    "the broker's files",
    ...standbys.map((node) => `the folder of the standby ${node}`),
    ...removed.map((node) => `the folder of the removed node ${node}`),
    ...(committedStream === null ? [] : [`the committed stream ${committedStream}`]),
    ...(rejectedQueue === null ? [] : [`the rejected queue ${rejectedQueue}`]),
    'read models and snapshots that your programs have stored',
  ];
  const head = 'Other copies may still have the data (docs/operations/erasure.md):';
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
