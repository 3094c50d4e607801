/**
 * Defines the kinds of field (number, flag, URL and so on) from which settings and command-line options are
 * built.
 *
 * A field parses the text of one variable (see settings.ts). If the text is invalid, the field returns a
 * fault: a message that says what the value must be. The fault also quotes the text, except in the fields for
 * secrets and for most URLs, which may hold a password. A `fallback` is the value of a variable that is not
 * set.
 */

import { domainToASCII } from 'node:url';
import type { z } from 'zod';
import { REIGN_LENGTH } from '#protocol/entry';
import { STREAM_NAME } from '#protocol/stream';
import { NAME_PATTERN } from '#protocol/topology';
import { type BaseUnit, quantityOf, UNIT_HINTS } from './config/quantities';
import { CredentialFile, decodeText } from './credential-file';
import { readNamedFile } from './file-error';
import { type ReadText, settingField } from './settings';

type Field<Value> = z.ZodType<Value, string | undefined>;

const NAME_RULE = '1 to 64 letters, digits, "-" or "_"';
const LOG_ID_PATTERN = new RegExp(`^[0-9a-f]{${REIGN_LENGTH}}$`);
const HOST_PATTERN = /^[A-Za-z0-9._:%-]+$/;
const HOST_NAME_PATTERN = /^\.?[\w-]+(?:\.[\w-]+)*\.?$|^\[[0-9a-f:]+\]$/;

/** A whole number from `min` to `max`, inclusive. Without a fallback, the variable must be set. */
export function wholeNumberField<Fallback extends number | null = number>(range: {
  min: number;
  max: number;
  fallback?: Fallback;
  /** The unit of a bare number. If it is given, the text may also carry a unit, as in `10GB` or `5s`. */
  unit?: BaseUnit | undefined;
}): Field<number | Fallback> {
  return settingField<number | Fallback>((text) => {
    const value = quantityOf(text, range.unit);
    const hint = range.unit === undefined ? '' : UNIT_HINTS[range.unit];
    return value >= range.min && value <= range.max
      ? { value }
      : wrong(text, `must be a whole number from ${range.min} to ${range.max}${hint}`);
  }, range.fallback);
}

/** A number above 0, with or without a fraction. */
export function positiveField(fallback: number): Field<number> {
  return settingField((text) => {
    const value = /^(?:[0-9]{1,9}\.?[0-9]*|\.[0-9]+)$/.test(text) ? Number(text) : Number.NaN;
    return value > 0 ? { value } : wrong(text, 'must be a number above 0');
  }, fallback);
}

/** A probability from 0 to 1. */
export function rateField(fallback: number): Field<number> {
  return settingField((text) => {
    const value = /^(?:[0-9]+\.?[0-9]*|\.[0-9]+)$/.test(text) ? Number(text) : Number.NaN;
    return value >= 0 && value <= 1 ? { value } : wrong(text, 'must be a number from 0 to 1');
  }, fallback);
}

/** The word `true` or `false`, in upper or lower case. */
export function flagField(fallback: boolean): Field<boolean> {
  return settingField((text) => {
    const value = isWord(text, 'true');
    return value || isWord(text, 'false') ? { value } : wrong(text, 'must be true or false');
  }, fallback);
}

/** Compares a setting with a keyword, ignoring case and surrounding whitespace. */
export function isWord(text: string | undefined, word: string): boolean {
  return text?.trim().toLowerCase() === word.toLowerCase();
}

/** One of the given words, in upper or lower case. */
export function wordField<Word extends string, Fallback extends Word | null>(
  words: readonly Word[],
  fallback: Fallback,
): Field<Word | Fallback> {
  return settingField<Word | Fallback>((text) => {
    const value = words.find((word) => isWord(text, word));
    return value === undefined ? wrong(text, `must be one of ${words.join(', ')}`) : { value };
  }, fallback);
}

/** A comma-separated list of the given words, which is case-sensitive. The default is an empty list. */
export function wordsField<Word extends string>(words: readonly Word[]): Field<readonly Word[]> {
  return settingField<readonly Word[]>((text) => {
    const given = text.split(',').filter((word) => word !== '');
    const known = given.flatMap((word) => words.find((each) => each === word) ?? []);
    return known.length === given.length ? { value: known } : wrong(text, `must be of ${words.join(', ')}`);
  }, []);
}

/** A node id or a log's name (`NAME_PATTERN`). Without a fallback, the variable must be set. */
export function nameField<Fallback extends string | null = string>(fallback?: Fallback): Field<string | Fallback> {
  return settingField<string | Fallback>(
    (text) => (NAME_PATTERN.test(text) ? { value: text } : wrong(text, `must be ${NAME_RULE}`)),
    fallback,
  );
}

/** LOG_ID: a log id as /health shows it, `auto` (the default) or `new`. */
export function logIdField(): Field<string> {
  return settingField<string>(
    (text) =>
      text === 'auto' || text === 'new' || LOG_ID_PATTERN.test(text)
        ? { value: text }
        : wrong(text, `must be auto, new or the id of a log, ${REIGN_LENGTH} hex digits as /health shows them`),
    'auto',
  );
}

/** A comma-separated list of distinct names. The default is an empty list. */
export function namesField(): Field<readonly string[]> {
  return settingField<readonly string[]>((text) => {
    const names = text.split(',').map((name) => name.trim());
    const bad = names.filter((name) => !NAME_PATTERN.test(name));
    if (bad.length > 0) return wrong(bad.join('", "'), `must be names of ${NAME_RULE}, comma-separated`);
    const twice = names.filter((name, at) => names.indexOf(name) !== at);
    if (twice.length > 0) return { fault: `must be distinct: ${[...new Set(twice)].join(', ')} is named twice` };
    return { value: names };
  }, []);
}

/** A host name or IP address to listen on. */
export function hostField(fallback: string): Field<string> {
  return settingField(
    (text) => (HOST_PATTERN.test(text) ? { value: text } : wrong(text, 'must be a host name or an IP address')),
    fallback,
  );
}

/**
 * A comma-separated list of host names, which are returned as a browser sends them in `Host`. A name may
 * begin with a dot. A port is accepted and dropped. The default is an empty list.
 */
export function hostNamesField(): Field<readonly string[]> {
  return settingField<readonly string[]>((text) => {
    const names = text.split(',').map((name) => domainToASCII(name.trim().replace(/:[0-9]+$/, '')));
    // `domainToASCII` ignores a path, so a slash must be looked for in the text itself.
    if (!text.includes('/') && names.every((name) => HOST_NAME_PATTERN.test(name))) return { value: names };
    return wrong(text, 'must be host names such as log.example, or .example for a whole domain, comma-separated');
  }, []);
}

/** An http or https URL, which is returned without trailing slashes. The default is null. */
export function webUrlField(): Field<string | null> {
  return settingField<string | null>(
    (text) =>
      isUrl(text, ['http:', 'https:'])
        ? { value: text.trim().replace(/\/+$/, '') }
        : { fault: 'must be an http:// or https:// URL' },
    null,
  );
}

/**
 * A comma-separated list of web origins (`https://host:port`), or `*` for any origin. The default is an empty
 * list.
 */
export function originsField(): Field<readonly string[]> {
  return settingField<readonly string[]>((text) => {
    const origins = text.split(',').map((origin) => originIn(origin.trim()));
    const known = origins.filter((origin) => origin !== null);
    if (known.length === origins.length) return { value: known };
    return wrong(text, 'must be origins such as https://app.example:8443, comma-separated, or *');
  }, []);
}

function originIn(text: string): string | null {
  if (text === '*') return text;
  if (!URL.canParse(text)) return null;
  const { origin, href, protocol } = new URL(text);
  return /^https?:$/.test(protocol) && href === `${origin}/` ? origin : null;
}

/** A comma-separated list of consumers, each as `name` or `name=stream`. The default is an empty list. */
export function consumersField(): Field<readonly string[]> {
  return settingField<readonly string[]>((text) => {
    const items = text.split(',').map((item) => item.trim().split('='));
    if (!items.every((names) => names.length <= 2 && names.every((name) => STREAM_NAME.test(name))))
      return wrong(text, 'must be consumers as name or name=stream, comma-separated');
    if (new Set(items.map(([name]) => name)).size < items.length) return wrong(text, 'must name each consumer once');
    return { value: items.map((names) => names.join('=')) };
  }, []);
}

/**
 * A comma-separated list of `node=http://host:port`, which is returned as URLs by node id. The default is
 * empty.
 */
export function nodeUrlsField(): Field<Readonly<Record<string, string>>> {
  return settingField<Readonly<Record<string, string>>>((text) => {
    const pairs = text.split(',').map((pair) => /^\s*([^=]*)=(.*)$/.exec(pair)?.slice(1) ?? ['', '']);
    const isPair = ([node = '', url = '']: readonly string[]) =>
      NAME_PATTERN.test(node) && isUrl(url, ['http:', 'https:']);
    const bad = pairs.findIndex((pair) => !isPair(pair));
    const must = 'must be URLs such as secondary-1=http://secondary-1:8001, comma-separated';
    if (bad >= 0) return { fault: `${must}; number ${bad + 1} is not` };
    return { value: Object.fromEntries(pairs.map(([node = '', url = '']) => [node, url.trim().replace(/\/+$/, '')])) };
  }, {});
}

/**
 * A comma-separated list of AMQP URLs, in the order in which to try them. They contain passwords, so a fault
 * does not quote them.
 */
export function brokerUrlsField(fallback: string): Field<readonly string[]> {
  return settingField(brokerUrlsIn, [fallback]);
}

/** A file of AMQP URLs, which are comma-separated or one per line. The default is null. */
export function brokerUrlsFileField(): Field<CredentialFile<readonly string[]> | null> {
  return settingField<CredentialFile<readonly string[]> | null>((file) => {
    try {
      return { value: new CredentialFile(file, readBrokerUrls) };
    } catch (error) {
      return { fault: `must name a file with AMQP URLs: ${error instanceof Error ? error.message : String(error)}` };
    }
  }, null);
}

function readBrokerUrls(file: string): readonly string[] {
  const read = brokerUrlsIn(
    decodeText(readNamedFile(file))
      .trim()
      .replace(/,?[\r\n]+/g, ','),
  );
  if ('value' in read) return read.value;
  throw new Error(`the contents of ${file} ${read.fault}`);
}

function brokerUrlsIn(text: string): ReadText<readonly string[]> {
  const urls = text.split(',').map((url) => url.trim());
  const bad = urls.findIndex((url) => !isUrl(url, ['amqp:', 'amqps:']));
  if (bad < 0) return { value: urls };
  return { fault: `must be amqp:// or amqps:// URLs, comma-separated; number ${bad + 1} is not` };
}

/** Any text. */
export function textField(fallback: string | null): Field<string | null> {
  return settingField<string | null>((value) => ({ value }), fallback);
}

/** A file system path. White space at either end is rejected as a probable mistake. The default is null. */
export function pathField(): Field<string | null> {
  return settingField<string | null>(
    (text) => (text === text.trim() ? { value: text } : wrong(text, 'must not begin or end with white space')),
    null,
  );
}

/**
 * A secret that is sent in an HTTP header. Surrounding white space is dropped, because files and shells add a
 * newline. A fault does not quote the secret. The default is null.
 */
export function tokenField(): Field<string | null> {
  return settingField<string | null>(tokenIn, null);
}

/** Reads the text of a token, by the rules of `tokenField`. */
export function tokenIn(text: string): ReadText<string> {
  const token = text.trim();
  if (token === '') return { fault: 'must not be blank; leave it out for no token' };
  if (/[\r\n]/.test(token)) return { fault: 'must be a single line' };
  return /^[\t\x20-\x7e]+$/.test(token)
    ? { value: token }
    : { fault: 'must be of ASCII characters that a header can carry' };
}

/**
 * Returns a fault that states the rule `must` and quotes the text. A long text is cut to keep the report
 * readable.
 */
export function wrong(text: string, must: string): ReadText<never> {
  const shown = text.length > 80 ? `${text.slice(0, 80)}…` : text;
  return { fault: `${must}, not "${shown.replaceAll('\r', '\\r')}"` };
}

function isUrl(text: string, protocols: readonly string[]): boolean {
  if (!URL.canParse(text)) return false;
  const { protocol, hostname, username, password, pathname } = new URL(text);
  return protocols.includes(protocol) && hostname !== '' && [username, password, pathname].every(isPercentEncoded);
}

/** Returns whether every percent sign in the text belongs to a valid escape of UTF-8. */
function isPercentEncoded(text: string): boolean {
  try {
    decodeURIComponent(text);
    return true;
  } catch {
    return false;
  }
}
