/**
 * Compares and shows the names that users give: streams, ids, fields, headers and options. A pasted name can
 * hold a character that no terminal shows, and then differs from a name that looks the same. The client,
 * which imports nothing from here, has a copy in packages/client/names.ts.
 */

/** A character that is drawn as nothing or as a blank. U+2800 is the empty Braille pattern. */
const BLANK = String.raw`[\p{Cc}\p{Cf}\p{Cs}\p{Z}\p{Default_Ignorable_Code_Point}\u2800]`;

const PICTOGRAPH = String.raw`\p{Extended_Pictographic}[\ufe0f\p{Emoji_Modifier}]?`;

/** An emoji can hold joiners, variation selectors and tags, which change how it is drawn. */
const EMOJI = [
  String.raw`\u{1f3f4}[\u{e0061}-\u{e007a}]{4,6}\u{e007f}`,
  String.raw`${PICTOGRAPH}(?:\u200d${PICTOGRAPH}){0,4}`,
  String.raw`[#*0-9]\ufe0f\u20e3`,
].join('|');

const EMOJI_OR_INVISIBLE = new RegExp(`(${EMOJI})|(?![ \n])${BLANK}`, 'gu');

const IGNORED_IN_NAME = new RegExp(String.raw`${BLANK}|[\p{Pc}\p{Pd}]`, 'gu');

/**
 * Returns the name in lower case, without underscores, hyphens, spaces and invisible characters. Two names
 * with the same result are probably meant to be the same name.
 */
export function foldName(name: string): string {
  return name.replace(IGNORED_IN_NAME, '').toLowerCase();
}

/**
 * Writes each invisible character of the text as `\uXXXX`, as JSON would. Plain spaces, line feeds and emoji
 * stay as they are. A second call changes nothing, so a message may pass through here more than once.
 */
export function showInvisible(text: string): string {
  return text.replace(EMOJI_OR_INVISIBLE, (found, emoji?: string) => emoji ?? found.split('').map(escaped).join(''));
}

function escaped(unit: string): string {
  return `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`;
}
