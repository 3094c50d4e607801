/**
 * Defines the options with which `rlog import` renames or skips streams, and applies them to a stream's name.
 */
import { createHash } from 'node:crypto';
import { option, selector } from '#process/cli/program';
import { wordField, wrong } from '#process/setting-fields';
import { settingField } from '#process/settings';
import { streamNameFault } from '#protocol/stream';
import { SEPARATOR } from '../command-line/entry-options';
import { inOneLine } from '../io/output';
import type { Remedy } from './input-error';

/** The stream name that marks an entry as skipped. No real stream has this name. */
export const SKIPPED = '';

export const STREAM_REMEDY: Remedy = {
  lead: 'Add --rename-stream OLD=NEW or --skip-stream NAME for this stream, or --invalid-streams skip for all such streams. To give them valid names',
  options: ['--invalid-streams', 'escape'],
};

const renamesField = settingField<ReadonlyMap<string, string> | null>((text) => {
  const renames = new Map<string, string>();
  for (const pair of text.split(SEPARATOR)) {
    const at = pair.lastIndexOf('=');
    const from = pair.slice(0, at);
    const to = pair.slice(at + 1);
    const fault = at < 0 ? 'must be OLD=NEW' : streamNameFault(to)?.replace(/^/, 'needs a NEW name that ');
    if (fault !== undefined) return wrong(inOneLine(pair), fault);
    if ((renames.get(from) ?? to) !== to) return { fault: `renames "${inOneLine(from)}" twice` };
    renames.set(from, to);
  }
  return { value: renames };
}, null);

const REPEATED = { isList: true, separator: SEPARATOR };

export const STREAM_OPTIONS = {
  '--rename-stream': option('OLD=NEW', 'give a stream another name; may be repeated', renamesField, REPEATED),
  '--skip-stream': option(
    'NAME',
    'omit a stream, or with NAME* all that begin with NAME; may be repeated',
    settingField<readonly string[] | null>((text) => ({ value: text.split(SEPARATOR) }), null),
    REPEATED,
  ),
  '--invalid-streams': selector(
    'escape|skip',
    'rename or omit the other streams whose names the log refuses',
    wordField(['escape', 'skip'] as const, null),
  ),
};

interface StreamValues {
  readonly '--rename-stream': ReadonlyMap<string, string> | null;
  readonly '--skip-stream': readonly string[] | null;
  readonly '--invalid-streams': 'escape' | 'skip' | null;
}

/**
 * Maps the name of a stream on the given input line to a valid name or to `SKIPPED`. Returns null if the name
 * is invalid and no option applies to it.
 */
export type StreamOf = (name: string, line: number) => string | null;

/**
 * Returns the name under which a stream is imported, or `SKIPPED`. Returns null if the name is invalid and no
 * option applies to it. A rename takes precedence over a skip.
 */
export function importedStream(name: string, values: StreamValues): string | null {
  const renamed = values['--rename-stream']?.get(name);
  if (renamed !== undefined) return renamed;
  if (values['--skip-stream']?.some((skipped) => isSkippedBy(skipped, name))) return SKIPPED;
  if (streamNameFault(name) === null) return name;
  if (values['--invalid-streams'] === null) return null;
  return values['--invalid-streams'] === 'skip' ? SKIPPED : escaped(name);
}

function isSkippedBy(skipped: string, name: string): boolean {
  return skipped.endsWith('*') ? name.startsWith(skipped.slice(0, -1)) : name === skipped;
}

/** Finds the values of `--rename-stream` and `--skip-stream` that match no stream, and may be misspelt. */
export class UnusedOptions {
  private readonly renames: Set<string>;
  private readonly skips: Set<string>;

  constructor(values: StreamValues) {
    this.renames = new Set(values['--rename-stream']?.keys());
    this.skips = new Set(values['--skip-stream']);
  }

  see(name: string): void {
    this.renames.delete(name);
    for (const skipped of this.skips) if (isSkippedBy(skipped, name)) this.skips.delete(skipped);
  }

  /** The options that have matched no stream so far, each with its name in quotes. */
  get all(): string[] {
    return [
      ...Array.from(this.renames, (name) => `--rename-stream ${JSON.stringify(name)}`),
      ...Array.from(this.skips, (name) => `--skip-stream ${JSON.stringify(name)}`),
    ];
  }
}

/**
 * Turns an invalid name into a valid name. The result must be stable, because a rerun depends on getting the
 * same names.
 *
 * The hash keeps `a+b` and `a/b` apart. An invalid start is prefixed with `x` instead of being dropped,
 * because `$$account-1` would otherwise match the prefix `account-`.
 */
function escaped(name: string): string {
  const readable = name.replace(/[^\w.:@-]/gu, '_').replace(/^(?![A-Za-z0-9])/, 'x');
  return `${readable.slice(0, 100)}.${createHash('sha256').update(name).digest('hex').slice(0, 12)}`;
}
