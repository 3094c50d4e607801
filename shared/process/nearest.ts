/**
 * Detects a misspelt name where unknown names must be allowed, as among environment variables and AMQP
 * headers. Otherwise a misspelt token or condition would be ignored in silence. Names are compared by their
 * Levenshtein distance: the number of characters that must be inserted, deleted or replaced.
 */

/** One typing error is tolerated for every this many characters typed, and at least one in any name. */
const CHARACTERS_PER_ERROR = 3;
/** No more errors than this are tolerated, however long the name is. */
const ERRORS_MAX = 3;

/**
 * Returns the name that is nearest to `typed`, or null if none is near enough to suggest. The distance
 * ignores case. An exact prefix of a name counts as one error if it has at least four characters.
 */
export function nearestName(typed: string, names: readonly string[], errorsMax: number = ERRORS_MAX): string | null {
  const byDistance = names
    // `typed` can be megabytes long, which makes its distance costly to compute. A much shorter name is too
    // far away in any case, so it is skipped.
    .filter((name) => typed.length <= name.length + errorsMax)
    .map((name) => ({
      name,
      distance: name.startsWith(typed) && typed.length > 3 ? 1 : distanceOf(typed.toLowerCase(), name.toLowerCase()),
    }))
    .sort((a, b) => a.distance - b.distance);
  const [nearest] = byDistance;
  if (nearest === undefined) return null;
  const toleratedErrors = Math.max(1, Math.min(errorsMax, typed.length / CHARACTERS_PER_ERROR));
  return nearest.distance <= toleratedErrors ? nearest.name : null;
}

function distanceOf(from: string, to: string): number {
  let row = Array.from({ length: to.length + 1 }, (_, column) => column);
  for (const [at, character] of [...from].entries()) {
    const next = [at + 1];
    for (let column = 1; column <= to.length; column += 1) {
      const replaced = (row[column - 1] ?? 0) + (to[column - 1] === character ? 0 : 1);
      next.push(Math.min(replaced, (row[column] ?? 0) + 1, (next[column - 1] ?? 0) + 1));
    }
    row = next;
  }
  return row[to.length] ?? 0;
}
