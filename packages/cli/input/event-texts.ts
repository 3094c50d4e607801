/**
 * Splits the input of `rlog import --raw`, which is another system's file, into the texts of its events.
 *
 * As long as each line holds one JSON value, the whole line is the event, including its white space. From the
 * first line that does not, the input is split in the same way as an export (json-values.ts).
 *
 * A top-level array is either a *list*, whose elements are the events, or a *row* such as `["tag",1,{}]`,
 * which is one event. Arrays count as rows if an earlier line was an event. They also count as rows if the
 * input has several top-level values, and begins with an array that holds a value other than an object. The
 * user gets a warning if the input could be meant either way.
 */
import type { Batches } from './batches';
import { asUtf8, type Bytes } from './encoding';
import { Splitter } from './json-values';
import { InputError, LINE_FEED, type Line, PendingText } from './lines';
import { EVENT_MIB_MAX, type EventText, textFault } from './raw-event';

/**
 * The limit on the bytes that are buffered to decide how to split the input. A line or an array that is
 * longer cannot be a single event.
 */
const HELD_BYTES_MAX = EVENT_MIB_MAX * 2 ** 20;

interface Framing {
  /** Every top-level array is one event. */
  readonly keepArrays: boolean;
  readonly warn: (text: string) => void;
}

/**
 * Yields the text of each event, and skips blank lines.
 * @throws InputError
 */
export async function* eventTextsIn(input: Bytes, { keepArrays, warn }: Framing): Batches<EventText> {
  const chunks = asUtf8(input);
  const reader = new Reader(chunks);
  const start = keepArrays ? 'rows' : await startOf(reader);
  // Input that begins with rows needs no warning.
  let mayWarn = start !== 'rows';
  const warnOnce = (text: string): void => {
    if (mayWarn) warn(text);
    mayWarn = false;
  };
  function* withArrayWarning(events: Iterable<EventText>): Generator<EventText> {
    for (const event of events) {
      if (start === 'no-array' && reader.hasLineEvents && /^\s*\[\s*\{/.test(event.text))
        warnOnce(`The array on line ${event.line} is stored as one event, like the lines before it.`);
      yield event;
    }
  }
  try {
    while (start !== 'list') {
      yield withArrayWarning(reader.takeLines());
      if (!reader.isByLines || reader.isEnded) break;
      await reader.readMore();
    }
    const arraysAreRows = start === 'rows' || reader.hasLineEvents;
    const splitter = new Splitter(arraysAreRows, reader.line);
    do {
      yield withArrayWarning(splitter.split(reader.take(reader.held.length)));
      if (splitter.hasList && splitter.topValues > 1)
        warnOnce(
          'The input has several values, and each element of an array is one event. --keep-arrays stores each array whole.',
        );
    } while (await reader.readMore());
    yield splitter.end();
  } finally {
    await chunks.return(undefined);
  }
}

/**
 * Decides whether the input begins with a list, with rows, or with something other than an array. The bytes
 * stay in the reader. The function reads no further than it needs to, so that a list of objects is stored
 * while it arrives.
 */
async function startOf(reader: Reader): Promise<'list' | 'rows' | 'no-array'> {
  const probe = new Splitter();
  let size = 0;
  let hasObjects = false;
  let hasOthers = false;
  // An array of objects is a list. An array with other values is a row only if a second top-level value
  // follows.
  const isUndecided = (): boolean => (hasOthers ? probe.topValues < 2 : !hasObjects);
  try {
    while (size <= HELD_BYTES_MAX && isUndecided() && (await reader.readMore())) {
      for (const { text } of probe.split(reader.held.subarray(size))) {
        if (!probe.hasList) return 'no-array';
        if (text.startsWith('{')) hasObjects = true;
        else hasOthers = true;
      }
      size = reader.held.length;
    }
  } catch (error) {
    // The real split meets the same error, and throws it after it has yielded the events before it.
    if (!(error instanceof InputError)) throw error;
  }
  if (!probe.hasList) return 'no-array';
  return hasOthers && probe.topValues > 1 ? 'rows' : 'list';
}

/** Holds the bytes that have arrived and are not split yet. */
class Reader {
  held: Uint8Array = Buffer.alloc(0);
  /** The line on which `held` begins. */
  line = 1;
  isEnded = false;
  /** Whether each line so far was blank or held one JSON value. */
  isByLines = true;
  /** Whether some line has been taken as an event. */
  hasLineEvents = false;
  private readonly pending = new PendingText(Number.POSITIVE_INFINITY);

  constructor(private readonly chunks: AsyncIterator<Uint8Array>) {}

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
   * Takes and yields the complete lines in `held`, up to the first line that is not one JSON value.
   * @throws InputError
   */
  *takeLines(): Generator<EventText> {
    while (this.held.length > 0) {
      const feed = this.held.indexOf(LINE_FEED);
      const end = feed < 0 ? this.held.length : feed;
      this.isByLines = end <= HELD_BYTES_MAX;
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
