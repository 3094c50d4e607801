/** Cuts the users' texts between characters, so that no emoji or accented letter is split. */

const CHARACTERS = new Intl.Segmenter();
/** A character is looked for within this many code units around a cut. A family emoji has 11. */
const CHARACTER_LENGTH_MAX = 32;

/**
 * Returns the text between two offsets in code units. Each offset moves back to the start of its character.
 */
export function sliceWhole(text: string, from: number, to: number): string {
  return text.slice(characterStart(text, from), characterStart(text, to));
}

function characterStart(text: string, offset: number): number {
  if (offset >= text.length) return text.length;
  const start = Math.max(0, offset - CHARACTER_LENGTH_MAX);
  const around = text.slice(start, offset + CHARACTER_LENGTH_MAX);
  return start + (CHARACTERS.segment(around).containing(offset - start)?.index ?? 0);
}
