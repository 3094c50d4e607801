/** Files for `rlog import`, and a way to see which entries a release of `rlog` makes of them. */
import { FakeMaster } from '#tests/support/fakes/master';
import { serveMaster } from '#tests/support/http/master-service';

export interface Sample {
  readonly name: string;
  readonly bytes: Buffer;
  readonly options: readonly string[];
  /** The option that the file needs, although the recorded release accepted it without one. */
  readonly deciding?: string;
}

const EVENTS = [
  '{"id":12345678901234567890,"s":"a-1","meta":{"type":"\\u004fpened"},"price":1.50}',
  '{"meta":{"type":"Paid","x":[{"type":"no"}]},"s":7,"id":12345678901234567891,"text":"\\/ \\"}],\\\\"}',
  '{"\\u0069d":-1E+3,"meta.type":"Clôturé 😀","u":"\u2028","s":"a-1","":null,"twice":1,"twice":2}',
];
const INDENTED = [
  '{\n  "id": "x",\n  "s" : "b",\n\t"meta": {\n    "type": "T"\n  }\n}',
  '{\n  "id": 0.10, "s": "b", "meta": { "type": 5 }, "empty": [ ]\n}',
];
const ROWS = ['["tag",1,{}]', '[{},"tag",2.0]', '["tag",3,{"a":[]}]'];
const EXPORTED = [
  '{"seq":1,"epoch":1,"ts":"2026-01-01T00:00:00.000Z","id":"a","message":"\\u0000\\ud83d\\ude00 é"}',
  '{ "id": "b", "stream": "s", "version": 1, "type": null, "headers": {"k": "v"}, "message": "{\\"id\\":1}" }',
];

const lines = (texts: readonly string[]): string => `${texts.join('\n')}\n`;
const utf16 = (text: string): Buffer => Buffer.from(`\ufeff${text}`, 'utf16le');
const crlf = (text: string): string => text.replaceAll('\n', '\r\n');

const LAYOUTS: Readonly<Record<string, string>> = {
  NDJSON: lines(EVENTS),
  'a compact array': `[${EVENTS.join()}]`,
  'an indented array': `[\n  ${[...INDENTED, ...EVENTS].join(',\n  ')}\n]\n`,
  'indented objects': lines(INDENTED),
};
const ENCODINGS: Readonly<Record<string, (text: string) => string | Buffer>> = {
  'a byte order mark and CRLF': (text) => `\ufeff${crlf(text)}`,
  'UTF-16LE and CRLF': (text) => utf16(crlf(text)),
  'UTF-16BE': (text) => utf16(text).swap16(),
};
const FIELDS = '--stream-field s --type-field meta.type';

function sample(name: string, content: string | Buffer, options = '--raw', deciding?: string): Sample {
  return { name, bytes: Buffer.from(content), options: options.split(' ').filter(Boolean), deciding };
}

export const SAMPLES: readonly Sample[] = [
  ...Object.entries(LAYOUTS).flatMap(([layout, text]) => [
    sample(layout, text),
    sample(`${layout} with an id field`, text, `${FIELDS} --id-field id --id-prefix p-`),
    ...Object.entries(ENCODINGS).map(([encoding, encode]) => sample(`${layout} in ${encoding}`, encode(text), FIELDS)),
  ]),
  sample('a fixed stream and type', lines(EVENTS), '--raw --stream all --type t --id-prefix p-'),
  sample('a default stream', '{"s":"a"}\n{}\n{"s":null}\n', '--stream-field $.s --stream other'),
  sample('a skipped stream', lines(EVENTS), '--stream-field s --skip-stream 7'),
  sample('lines with white space', '\n {"a":1} \n\n\t{"a":1}\t\r\n \n{"a":1}'),
  sample('lines, and then indented objects', ` {} \n${lines(INDENTED)} {} \n`),
  sample('concatenated files', `\ufeff\ufeff ${EVENTS[0]}\n\ufeff ${EVENTS[1]}\n`),
  sample('objects without line ends', `${EVENTS.join('')} ,{},\n{}`),
  sample('objects with CR between them', EVENTS.join('\r')),
  sample('lines of scalars', '1.0\n "a" \nnull\n-0\ntrue\n1e400\n1.0\n'),
  sample('an array of scalars', '\n [1.0 , "a]",[2],null\n,"b"] \n'),
  sample('an array of rows', `[${ROWS.join(',\n')}]`, '--type-field 1'),
  sample('an empty array', '[ ]\n'),
  sample('an object around an array', `{"events":[${EVENTS.join()}]}`),
  sample('one row', ROWS[0], '--raw --keep-arrays'),
  sample('rows of objects', '[{},{}] \n[{}]', '--raw --keep-arrays'),
  sample('rows', crlf(lines(ROWS.map((row) => ` ${row}`))), '--raw', '--keep-arrays'),
  sample('rows with a field', lines([ROWS[0], ROWS[2]]), '--type-field 0', '--keep-arrays'),
  sample('indented rows', '[\n 1\n]\n[\n 2\n]\n', '--raw', '--keep-arrays'),
  sample('rows on one line', ROWS.join(''), '--raw', '--keep-arrays'),
  sample('an array after a line', '{}\n [{},{}]\n{\n}\n[1]', '--raw', '--keep-arrays'),
  sample('pages', `[${EVENTS.join()}]\n[]\n[ ${INDENTED.join(' , ')} ]\n`, FIELDS, '--split-arrays'),
  sample('lines after a list', '[{}]\n {"a":1} \n', '--raw', '--split-arrays'),
  sample('an array after an indented object', '{\n}\n[1,2]', '--raw', '--split-arrays'),
  sample('an export', lines(EXPORTED), ''),
  sample('an export as an array in UTF-16', utf16(crlf(`[\n${EXPORTED.join(',\n')}\n]`)), ''),
];

/** The import of 0.9.0 sends streams and types only to a master that reports this format. */
class MasterOfFormat3 extends FakeMaster {
  override health(): ReturnType<FakeMaster['health']> {
    return { ...super.health(), format: 3 };
  }
}

/** Calls `run` with the URL of a new master, and returns its result with the entries that it has sent. */
export async function sentBy<Result>(run: (url: string) => Promise<Result>): Promise<[Result, object[]]> {
  const master = new MasterOfFormat3();
  const service = await serveMaster(master, { defaultWriteConcern: 1 });
  const result = await run(service.url).finally(() => service.stop());
  return [result, master.requests.map(({ id, stream, type, message }) => ({ id, stream, type, message }))];
}
