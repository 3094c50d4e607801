/**
 * Defines the options that select entries or set an entry's fields. Their values are validated by the same
 * rules that the master applies. A `selector` is an option that rejects two different values, instead of
 * taking the last.
 *
 * A name that ends in `Field`, such as `headersField`, is the parser of an option's text (`settingField`),
 * and not a field of an entry.
 */
import { VALUES_MAX } from '#client/read/filter';
import { option, selector } from '#process/cli/program';
import { type textField, wrong } from '#process/setting-fields';
import { settingField } from '#process/settings';
import { idFault, type NewEntry } from '#protocol/entry';
import { headersFault, STREAM_NAME, STREAM_NAME_RULE } from '#protocol/stream';
import { WrongUse } from '../io/outcome';
import { inOneLine } from '../io/output';
import { given, numberField } from './command';

/** The character that joins the values of a repeated option. No command-line argument can contain a NUL. */
export const SEPARATOR = '\0';

export type EntryFields = Pick<NewEntry, 'stream' | 'type' | 'headers' | 'expectedVersion'>;

const streamFault = (name: string): string | null => (STREAM_NAME.test(name) ? null : STREAM_NAME_RULE);

export function checkedField(faultOf: (text: string) => string | null): ReturnType<typeof textField> {
  return settingField<string | null>((text) => {
    const fault = faultOf(text);
    return fault === null ? { value: text } : wrong(inOneLine(text), fault);
  }, null);
}

const headersField = settingField<Record<string, string> | null>((text) => {
  const headers = new Map<string, string>();
  for (const pair of text.split(SEPARATOR)) {
    const at = pair.indexOf('=');
    if (at < 0) return wrong(inOneLine(pair), 'must be NAME=VALUE');
    const name = pair.slice(0, at);
    if (headers.has(name)) return { fault: `sets "${inOneLine(name)}" twice` };
    headers.set(name, pair.slice(at + 1));
  }
  const value = Object.fromEntries(headers);
  const fault = headersFault(value);
  return fault === null ? { value } : { fault };
}, null);

export const HEADER_FILTER = option('NAME=VALUE', 'only the entries with this header; may be repeated', headersField, {
  isList: true,
  separator: SEPARATOR,
});

export const STREAM_FILTER = selector('NAME', 'only the entries of this stream', checkedField(streamFault));

export const streamsField = settingField<readonly string[] | null>((text) => {
  const names = text.split(SEPARATOR);
  for (const name of names) {
    const fault = streamFault(name);
    if (fault !== null) return wrong(inOneLine(name), fault);
  }
  return { value: names };
}, null);

/** Returns the parser of a repeatable filter option. An entry has to match any one of the values. */
function alternativesField(faultOf: (text: string) => string | null): typeof streamsField {
  return settingField<readonly string[] | null>((text) => {
    const values = [...new Set(text.split(SEPARATOR))];
    if (values.length > VALUES_MAX) return { fault: `may be given at most ${VALUES_MAX} times` };
    for (const value of values) {
      const fault = faultOf(value);
      if (fault !== null) return wrong(inOneLine(value), fault);
    }
    return { value: values };
  }, null);
}

/**
 * Returns a parser that accepts a number or the word `oldest`. The word exists because retention keeps moving
 * the first retained entry.
 */
export function numberOrOldest(min: number): ReturnType<typeof settingField<number | 'oldest' | null>> {
  return settingField<number | 'oldest' | null>((text) => {
    if (text === 'oldest') return { value: text };
    const isNumber = /^\d{1,15}$/.test(text) && Number(text) >= min;
    return isNumber ? { value: Number(text) } : wrong(text, `must be a whole number from ${min} on, or oldest`);
  }, null);
}

export const FROM_VERSION = selector('N', 'with --stream: start at this version, or the oldest', numberOrOldest(1));

const REPEATED = { isList: true, separator: SEPARATOR };

/** The options that filter entries in the way that a consumer can filter its input. They can be combined. */
export const FILTER_OPTIONS = {
  '--stream': STREAM_FILTER,
  '--prefix': option(
    'TEXT',
    'only the streams whose name begins with this text; may be repeated',
    alternativesField(streamFault),
    REPEATED,
  ),
  '--type': option('TYPE', 'only the entries of this type; may be repeated', alternativesField(idFault), REPEATED),
};

export interface Filter {
  readonly stream?: string;
  readonly prefix?: readonly string[];
  readonly types?: readonly string[];
}

export interface FilterValues {
  readonly '--stream': string | null;
  readonly '--prefix': readonly string[] | null;
  readonly '--type': readonly string[] | null;
}

export function filterIn(values: FilterValues): Filter {
  return given({ stream: values['--stream'], prefix: values['--prefix'], types: values['--type'] });
}

export const FIELD_OPTIONS = {
  '--stream': selector('NAME', 'append to this stream', checkedField(streamFault)),
  '--type': selector('TYPE', 'the kind of event', checkedField(idFault)),
  '--header': option('NAME=VALUE', 'set a header; may be repeated', headersField, {
    isList: true,
    separator: SEPARATOR,
  }),
  '--expect-version': selector('N', 'append only if the stream has this version; 0: never written', numberField(0)),
};

interface FieldValues {
  readonly '--stream': string | null;
  readonly '--type': string | null;
  readonly '--header': Record<string, string> | null;
  readonly '--expect-version': number | null;
}

/**
 * Returns the fields of an entry that the options set.
 * @throws WrongUse
 */
export function fieldsIn(values: FieldValues): EntryFields {
  const { '--stream': stream, '--type': type, '--header': headers, '--expect-version': expectedVersion } = values;
  if (expectedVersion !== null && stream === null) throw new WrongUse('--expect-version needs --stream');
  return given({ stream, type, headers, expectedVersion });
}

/**
 * Returns the fields for one line of the input. `--expect-version` applies to the first line, and each later
 * line expects the version that the line before it creates.
 * @param line the line's number, counted from 1
 */
export function fieldsOfLine(fields: EntryFields, line: number): EntryFields {
  const { expectedVersion } = fields;
  return expectedVersion === undefined ? fields : { ...fields, expectedVersion: expectedVersion + line - 1 };
}
