/**
 * Guesses which parameter of a request a header is meant to give. HTTP and AMQP must ignore the headers that
 * they do not know, which belong to libraries and proxies. But if a header is a misspelt or misplaced
 * condition, an append would then succeed without its guard. The callers refuse such a header.
 */
import { nearestName } from '#process/nearest';
import { foldName } from '#protocol/names';

/**
 * The parameters whose names are distinctive, so that they need no `rlog` prefix to be recognised. Each has a
 * pattern of folded names, which includes those of HTTP and of other event stores.
 */
const DISTINCTIVE = {
  expectedVersion:
    /^(?:(?:expect(?:ed)?|if)(?:stream|aggregate|entity|event|current|last)*(?:version|rev(?:ision)?|state)|if(?:none)?match|ifunmodifiedsince)$/,
  expectedSeq: /^(?:expect(?:ed)?|if)(?:last|head|subject)*(?:seq(?:uence)?(?:number)?|head|offset|position)$/,
  log: /^expect(?:ed)?log(?:id)?$/,
  holds: /^holds$/,
  id: /^idempoten(?:cy|ce|t)(?:key|id)$/,
  w: /^w(?:riteconcern)?$/,
} as const;

/** Other programs use these names for their own headers, so they count only with the prefix `rlog`. */
const PREFIXED = ['id', 'stream', 'type', 'headers', 'position', 'timeoutMs', 'atomic', 'order', 'log'] as const;

export type Parameter = keyof typeof DISTINCTIVE | (typeof PREFIXED)[number];

const PATTERNS = Object.entries(DISTINCTIVE) as readonly [Parameter, RegExp][];

/** The prefixes of a folded name: `X-`, and those of this log, EventStoreDB, KurrentDB and NATS. */
const PREFIXES = /^x?(?:(rlog)|es|kurrent|nats)?/;

/** Returns the parameter that a header of this name seems to give, or null if there is none. */
export function meantParameter(header: string): Parameter | null {
  const folded = foldName(header).replaceAll('.', '');
  const [prefixes = '', ownPrefix] = PREFIXES.exec(folded) ?? [];
  const name = folded.slice(prefixes.length);
  const prefixed = ownPrefix === undefined ? undefined : meantWithPrefix(name);
  return prefixed ?? PATTERNS.find(([, pattern]) => pattern.test(name))?.[0] ?? mistyped(name);
}

/** Other names with the prefix are ignored, because a later release may give them a meaning. */
function meantWithPrefix(name: string): Parameter | undefined {
  if (name === 'version') return 'expectedVersion';
  if (name === 'seq' || name === 'expect') return 'expectedSeq';
  return nearestName(name, ['holds'], 1) === null ? PREFIXED.find((each) => each.toLowerCase() === name) : 'holds';
}

/** The limits are lower than usual, because `Expect`, `Expected-Size` and `Expected-Region` are no typos. */
function mistyped(name: string): Parameter | null {
  if (name.length <= 'expected'.length) return null;
  if (nearestName(name, ['expectedversion'], 2) !== null) return 'expectedVersion';
  return nearestName(name, ['expectedseq'], 1) === null ? null : 'expectedSeq';
}
