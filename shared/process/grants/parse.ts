/**
 * Parses the text of GRANTS_FILE. The errors of this parser avoid quoting anything that might be a token.
 *
 * `JSON.parse` is unsuitable, because its errors quote the text, and because it silently keeps only the last
 * of two members with the same name.
 */
import { findNodeAtLocation, type Node, type ParseError, parseTree, printParseErrorCode } from 'jsonc-parser';
import { STREAM_NAME } from '#protocol/stream';
import { isWriterName, WRITER_LENGTH_MAX } from '#protocol/writer';
import { VacantFile } from '../access-file';
import { isPlaceholder, PLACEHOLDER_FAULT } from '../placeholder';
import { tokenIn } from '../setting-fields';
import type { Grant } from './grant';

export interface Grants {
  readonly byToken: ReadonlyMap<string, Grant>;
  /**
   * The grants by name, which is matched against the `user_id` of an AMQP message. The key `undefined` holds
   * the grant for messages without a `user_id`.
   */
  readonly byUser: ReadonlyMap<string | undefined, Grant>;
  /** A fault for each grant that has neither `append` nor `read`. Such a grant has no rights. */
  readonly withoutRights: readonly string[];
}

export const EMPTY_FAULT = 'the file is empty: write {} for no grants';

const MEMBERS = ['tokens', 'append', 'read', 'amqpDefault'];
/**
 * The length up to which an error quotes a key that might be a token. Some people mistakenly use tokens as
 * the keys of the file, and generated tokens are longer than this.
 */
const QUOTED_LENGTH_MAX = 15;
const CHARACTERS = 'a letter or digit, then A-Z a-z 0-9 . _ : @ -';

/** Throws the error for a position in the text. */
type Refuse = (at: { readonly offset: number }, cause: string) => never;

/** @throws Error with the line, the grant and the cause of the first fault */
export function parseGrants(text: string): Grants {
  const lineAt = (offset: number): number => text.slice(0, offset).split(/\r\n?|\n/).length;
  const refuse: Refuse = ({ offset }, cause) => {
    throw new Error(`line ${lineAt(offset)}: ${cause}`);
  };
  const withoutRights: string[] = [];
  const byToken = new Map<string, Grant>();
  const byUser = new Map<string | undefined, Grant>();
  for (const [name, node] of membersOf(treeOf(text, refuse), refuse)) {
    if (!isWriterName(name)) refuse(node, `a grant's name has 1 to ${WRITER_LENGTH_MAX} characters: ${CHARACTERS}`);
    // If the grant has no `tokens` member, its key may be a token instead of a name.
    const shown = findNodeAtLocation(node, ['tokens']) === undefined ? quoted(name) : `"${name}"`;
    const refuseGrant: Refuse = (at, cause) => refuse(at, `grant ${shown}: ${cause}`);
    const { grant, tokens, hasRights, isAmqpDefault } = grantIn(node, name, refuseGrant);
    if (!hasRights) withoutRights.push(`line ${lineAt(node.offset)}: grant ${shown}: has neither append nor read`);
    for (const token of tokens) {
      const owner = byToken.get(token) ?? grant;
      if (owner !== grant) refuseGrant(node, `shares a token with grant "${owner.name}"`);
      byToken.set(token, grant);
    }
    byUser.set(name, grant);
    if (!isAmqpDefault) continue;
    if (byUser.has(undefined)) refuseGrant(node, `amqpDefault is already set for "${byUser.get(undefined)?.name}"`);
    byUser.set(undefined, grant);
  }
  return { byToken, byUser, withoutRights };
}

function treeOf(text: string, refuse: Refuse): Node {
  const errors: ParseError[] = [];
  const root = parseTree(text, errors, { allowTrailingComma: true, allowEmptyContent: true });
  for (const at of errors) {
    const words = printParseErrorCode(at.error).replace(/\B[A-Z]/g, ' $&');
    refuse(at, `invalid JSON: ${words.toLowerCase()}`);
  }
  // A file without a value has only comments, as when an operator has commented everything out.
  if (root === undefined) throw new VacantFile(EMPTY_FAULT);
  return root;
}

interface ParsedGrant {
  readonly grant: Grant;
  readonly tokens: readonly string[];
  /** Whether the grant has the member `append` or `read`, which may be empty. */
  readonly hasRights: boolean;
  readonly isAmqpDefault: boolean;
}

function grantIn(node: Node, name: string, refuse: Refuse): ParsedGrant {
  const members = membersOf(node, refuse);
  for (const [member, at] of members) {
    // The key might be a misplaced token, so it is quoted only if it is a short word.
    const shown = /^[A-Za-z]{1,12}$/.test(member) ? ` "${member}"` : '';
    if (!MEMBERS.includes(member)) refuse(at, `unknown member${shown}: use ${MEMBERS.join(', ')}`);
  }
  const strings = (member: string): Node[] => {
    const list = members.get(member);
    if (list !== undefined && (list.type !== 'array' || list.children?.some(({ type }) => type !== 'string')))
      refuse(list, `${member} must be an array of strings`);
    return list?.children ?? [];
  };
  const prefixes = (member: string): string[] =>
    strings(member).map((item) => {
      const prefix = String(item.value);
      if (prefix === '' || STREAM_NAME.test(prefix)) return prefix;
      return refuse(item, `${member} takes stream name prefixes without wildcards (${CHARACTERS}), or "" for all`);
    });
  const tokens = strings('tokens').map((item) => {
    const token = tokenIn(String(item.value));
    if ('fault' in token) return refuse(item, 'a token must be one line of ASCII characters, and not blank');
    return isPlaceholder(token.value) ? refuse(item, `a token ${PLACEHOLDER_FAULT}`) : token.value;
  });
  const flag = members.get('amqpDefault');
  if (flag !== undefined && flag.type !== 'boolean') refuse(flag, 'amqpDefault must be true or false');
  const append = prefixes('append');
  const read = [...new Set([...prefixes('read'), ...append])];
  const hasRights = members.has('append') || members.has('read');
  return { grant: { name, append, read }, tokens, hasRights, isAmqpDefault: flag?.value === true };
}

function membersOf(node: Node, refuse: Refuse): Map<string, Node> {
  if (node.type !== 'object') refuse(node, 'expected a JSON object, as in {"NAME": {"tokens": ["…"]}}');
  const members = new Map<string, Node>();
  for (const { children } of node.children ?? []) {
    const [key, value] = children as [Node, Node];
    if (members.has(key.value)) refuse(key, `${quoted(key.value)} is given twice`);
    members.set(key.value, value);
  }
  return members;
}

function quoted(key: string): string {
  return JSON.stringify(key.length > QUOTED_LENGTH_MAX ? '…' : key);
}
