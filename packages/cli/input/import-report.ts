/** Prints the result of an import that has succeeded, with everything that it has left out or replaced. */
import type { Local } from '../command-line/command';
import { entryCount } from '../io/output';
import { FIRST_TIME_HEADER } from './first-time';
import type { Produced } from './produce';

/** The ways in which the stored entries differ from the input. */
export interface Deviations {
  /** The number of consumers' entries that were left out on request. */
  readonly bookkeeping: number;
  /** The number of consumers whose position was moved to the new seqs. */
  readonly movedPositions: number;
  /** The number of entries of skipped streams. */
  readonly skipped: number;
  /** The number of entries that had no room for their first time. */
  readonly withoutTime: number;
  /** The number of events that lack the stream field, and have got the value of `--stream`. */
  readonly streamFallbacks: number;
  /** The number of events that lack the type field, and have got the value of `--type`. */
  readonly typeFallbacks: number;
  /** The options that rename or skip a stream which the input does not have. */
  readonly unusedOptions: readonly string[];
}

export function reportImport(
  { entries, repeated, last }: Produced,
  { bookkeeping, unusedOptions, ...counts }: Deviations,
  { host, output }: Local,
): Promise<void> {
  const { movedPositions, skipped, withoutTime, streamFallbacks, typeFallbacks } = counts;
  for (const option of unusedOptions) host.printToStderr(`${option} matched no stream of the input.`);
  for (const [field, count] of Object.entries({ stream: streamFallbacks, type: typeFallbacks }))
    if (count > 0)
      host.printToStderr(
        `${count === 1 ? '1 event' : `${count} events`} had no value for --${field}-field, and took the fallback --${field}.`,
      );
  if (withoutTime > 0)
    host.printToStderr(
      `The first time of ${entryCount(withoutTime)} is not kept: the header ${FIRST_TIME_HEADER} would exceed the limit on headers, or MAX_BODY_BYTES.`,
    );
  if (skipped > 0) host.printToStderr(`Omitted ${entryCount(skipped)} of skipped streams.`);
  if (movedPositions > 0)
    host.printToStderr(`Moved the position of ${movedPositions === 1 ? '1 consumer' : `${movedPositions} consumers`}.`);
  if (bookkeeping > 0) host.printToStderr(`Omitted ${entryCount(bookkeeping)} of consumers, which start over.`);
  else if (entries + skipped === 0) host.printToStderr('The input has no entries.');
  // The terminal and JSON forms of the result include the number of repeated entries, but the row for a pipe
  // does not.
  if (repeated > 0 && !host.isTerminal && !output.isJson)
    host.printToStderr(`Skipped ${entryCount(repeated)} that the log already had, by id; added ${entries - repeated}.`);
  const added = `${entries - repeated} new and ${repeated} already in the log, up to entry ${last}.`;
  return output.row(
    { entries, repeated, last, ...Object.fromEntries(Object.entries(counts).filter(([, count]) => count > 0)) },
    [entryCount(entries), `up to ${last}`],
    entries === 0 ? 'Nothing was imported.' : added,
  );
}
