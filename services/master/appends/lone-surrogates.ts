/**
 * Finds the texts of an append that have a *lone surrogate*: half of a character, as `slice` leaves when it
 * cuts an emoji. UTF-8 cannot encode one, and parsers such as jq reject a whole response that has its escape.
 *
 * The log may already hold such an entry, and a retry of it must be recognised. So the adapters only mark the
 * append, and the core rejects it once it has found that the ids are new.
 */
import { invalidRequest, type Problem } from '#http/problem';
import type { LoneSurrogate } from '#master/core/append';
import type { EntryContent } from '#protocol/entry';

/** The most lines that a problem explains. Its field `lines` lists all of them. */
const EXPLAINED_MAX = 10;

const FAULT =
  'has a lone surrogate, which is half of a character such as an emoji; cut the text between characters, or repair it with toWellFormed()';

/** Returns the first such text of each entry, or undefined if there is none. */
export function loneSurrogatesIn(entries: readonly EntryContent[]): readonly LoneSurrogate[] | undefined {
  let found: LoneSurrogate[] | undefined;
  for (let at = 0; at < entries.length; at += 1) {
    const path = illFormedField(entries[at] as EntryContent);
    if (path === null) continue;
    found ??= [];
    found.push({ line: at + 1, path });
  }
  return found;
}

/** The other texts of an entry are validated as printable, which excludes lone surrogates. */
function illFormedField({ message, headers }: EntryContent): string | null {
  if (!message.isWellFormed()) return 'message';
  for (const name in headers) if (!(headers[name] as string).isWellFormed()) return `headers.${name}`;
  return null;
}

/**
 * @param bodyLineOf translates the number of an entry into its line of a bulk append, or is null for a single
 * append
 */
export function loneSurrogateProblem(
  found: readonly LoneSurrogate[],
  bodyLineOf: ((entryNumber: number) => number) | null,
): Problem {
  if (bodyLineOf === null) return invalidRequest(found.map(({ path }) => ({ path, message: FAULT })));
  const faults = found.slice(0, EXPLAINED_MAX).map(({ line: entryNumber, path }) => {
    const line = bodyLineOf(entryNumber);
    return { path: `line ${line}: ${path}`, message: FAULT, line };
  });
  const { kind, detail, members } = invalidRequest(faults);
  const more = found.length > faults.length ? `; and ${found.length - faults.length} more` : '';
  return { kind, detail: detail + more, members: { ...members, lines: found.map(({ line }) => bodyLineOf(line)) } };
}
