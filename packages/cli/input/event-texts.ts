/**
 * Splits the input of `rlog import --raw`, which is another system's file, into the texts of its events.
 *
 * As long as each line holds one event, the whole line is its text, including the white space. From the first
 * line that does not, the input is split in the same way as an export (json-values.ts).
 *
 * A top-level array is either a *list*, whose elements are the events, or a *row* such as `["tag",1,{}]`,
 * which is one event. An array that is the whole input is a list. Beside other top-level values, an array is
 * refused unless an option says which it is.
 *
 * An event's id is a hash of these texts (raw-event.ts). If an input were split differently after an upgrade,
 * a repeated import would store it twice.
 */
import type { Batches } from './batches';
import { asUtf8, type Bytes } from './encoding';
import { InputError } from './input-error';
import { beginsArray, Splitter } from './json-values';
import { LINE_FEED, type Line, PendingText } from './lines';
import { EVENT_MIB_MAX, type EventText, textFault } from './raw-event';

/**
 * The limit on the bytes that are buffered to decide how to split the input. A line or an array that is
 * longer cannot be a single event.
 */
const HELD_BYTES_MAX = EVENT_MIB_MAX * 2 ** 20;

const AMBIGUOUS =
  'makes the input ambiguous, because it has an array beside other top-level values: add --keep-arrays if each such array is one event, or --split-arrays if its elements are the events. If an earlier import has stored them one way, the other option stores them again';

/** The meaning that an option gives to top-level arrays, or null if no option is given. */
export type Arrays = 'rows' | 'lists' | null;

/**
 * Yields the text of each event, and skips blank lines.
 * @throws InputError
 */
export async function* eventTextsIn(input: Bytes, arrays: Arrays): Batches<EventText> {
  const chunks = asUtf8(input);
  const reader = new Reader(chunks, arrays === 'rows');
  try {
    while (reader.isByLines && !reader.isEnded) {
      await reader.readMore();
      yield reader.takeLines();
    }
    if (arrays === null) await checkFirstArray(reader);
    const splitter = new Splitter(arrays === 'rows', reader.line);
    const checked = (values: Iterable<Line>): Iterable<Line> =>
      arrays === null ? unambiguous(values, splitter, reader) : values;
    do yield checked(splitter.split(reader.take(reader.held.length)));
    while (await reader.readMore());
    yield checked(splitter.end());
    if (arrays === null) checkAlone(splitter, reader);
  } finally {
    await chunks.return(undefined);
  }
}

/**
 * If the reader is at an array, reads on until the input ends or the array is too long to be a row. Otherwise
 * the elements of a row would be stored before the next row shows the ambiguity. The bytes stay in the
 * reader.
 * @throws InputError
 */
async function checkFirstArray(reader: Reader): Promise<void> {
  const probe = new Splitter(false, reader.line);
  let size = 0;
  do {
    for (const _ of unambiguous(probe.split(reader.held.subarray(size)), probe, reader)) if (!probe.hasList) return;
    size = reader.held.length;
  } while (size <= HELD_BYTES_MAX && (await reader.readMore()));
  if (reader.isEnded) Array.from(unambiguous(probe.end(), probe, reader));
  checkAlone(probe, reader);
}

function* unambiguous(values: Iterable<Line>, splitter: Splitter, reader: Reader): Generator<Line> {
  for (const value of values) {
    checkAlone(splitter, reader, value);
    yield value;
  }
}

/**
 * Throws an `InputError` if the input so far has a list and another top-level value.
 * @param last the value that was just split off. If it is not JSON, the error reports that instead,
 * because no option would help.
 */
function checkAlone({ hasList, topValues, topLine }: Splitter, { hasLineEvents }: Reader, last?: Line): void {
  if (!hasList || (topValues === 1 && !hasLineEvents)) return;
  const fault = last === undefined ? null : textFault(last.text);
  throw last === undefined || fault === null ? new InputError(topLine, AMBIGUOUS) : new InputError(last.line, fault);
}

/** Holds the bytes that have arrived and are not split yet. */
class Reader {
  held: Uint8Array = Buffer.alloc(0);
  /** The line on which `held` begins. */
  line = 1;
  isEnded = false;
  /** Whether each line so far was blank or held one event. */
  isByLines = true;
  /** Whether some line has been taken as an event. */
  hasLineEvents = false;
  private readonly pending = new PendingText(Number.POSITIVE_INFINITY);

  constructor(
    private readonly chunks: AsyncIterator<Uint8Array>,
    private readonly keepArrays: boolean,
  ) {}

  /** Adds the next chunk to `held`. Resolves with false if the input has ended. */
  async readMore(): Promise<boolean> {
    const { done, value } = await this.chunks.next();
    this.isEnded = done === true;
    if (!this.isEnded) this.held = Buffer.concat([this.held, value]);
    return !this.isEnded;
  }

  take(size: number): Uint8Array {
    const bytes = this.held.subarray(0, size);
    this.held = this.held.subarray(size);
    return bytes;
  }

  /**
   * Takes and yields the complete lines in `held`, up to the first line that is not one event.
   * @throws InputError
   */
  *takeLines(): Generator<EventText> {
    while (this.held.length > 0) {
      const feed = this.held.indexOf(LINE_FEED);
      const end = feed < 0 ? this.held.length : feed;
      this.isByLines = end <= HELD_BYTES_MAX && (this.keepArrays || !beginsArray(this.held, end));
      if (!this.isByLines || (feed < 0 && !this.isEnded)) return;
      const { line, text } = this.decoded(end);
      const isBlank = !/[^ \t\r]/.test(text);
      this.isByLines = isBlank || textFault(text) === null;
      if (!this.isByLines) return;
      this.take(end + 1);
      this.line += 1;
      this.hasLineEvents ||= !isBlank;
      if (!isBlank) yield { line, text, isChecked: true };
    }
  }

  private decoded(end: number): Line {
    this.pending.line = this.line;
    this.pending.add(this.held.subarray(0, end));
    return this.pending.take();
  }
}
