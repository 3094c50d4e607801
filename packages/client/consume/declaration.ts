/**
 * Reads and writes the *declaration* of a consumer, which is the message of its position entries.
 *
 * A declaration states the input to which the position applies. It also lists the *former inputs*: those that
 * the consumer has left for a narrower one, as in a rollback. A later instance learns from them which entries
 * were skipped (skipped.ts). Releases up to 0.10.0 ignore that list.
 */
import { covers, type Input, inputIn, type StoredInput, storedForm } from './input';

/** An input, and the seq up to which the consumer has processed it. */
export interface FormerInput {
  readonly input: Input;
  readonly position: number;
}

export interface Declaration {
  readonly input: Input;
  /** The former inputs, in the order in which the consumer has left them. */
  readonly former: readonly FormerInput[];
  /** The consumer was rewound to whichever entry is the oldest when it next starts. */
  readonly isOldest: boolean;
}

interface StoredDeclaration extends StoredInput {
  readonly former?: readonly (StoredInput & { readonly position: number })[];
}

/** The maximum number of former inputs. The oldest are dropped. */
const FORMER_MAX = 8;
/** The size up to which a node accepts a position entry's message, whatever its other limits are. */
const MESSAGE_BYTES_MAX = 16 * 1024;

/**
 * Parses the message of a position entry. A consumer in another language may write any text there. Such a
 * text counts as the whole log, so its position is accepted for every input.
 */
export function declarationOf(message: string): Declaration {
  try {
    const stored = Object(JSON.parse(message)) as StoredDeclaration;
    const listed = Array.isArray(stored.former) ? (stored.former as NonNullable<typeof stored.former>) : [];
    const former = listed
      .filter((each) => Number.isSafeInteger(each?.position) && each.position >= 0)
      .map((each) => ({ input: inputOfStored(each), position: each.position }));
    const rewound = { input: inputOfStored(stored), former, isOldest: true };
    // Only the exact message of a rewind counts, because another client may store its own option `startAt`.
    return { ...rewound, isOldest: message === messageOf(rewound) };
  } catch {
    return { input: {}, former: [], isOldest: false };
  }
}

function inputOfStored({ stream, prefix, prefixes, types }: StoredInput): Input {
  return inputIn({ stream, prefix: prefixes ?? prefix, types });
}

/**
 * Returns the message of a position entry. Former inputs that do not fit are dropped, oldest first, because a
 * refused position entry would keep a rollback from starting.
 */
export function messageOf(declaration: Declaration): string {
  const former = declaration.former.slice(-FORMER_MAX);
  const message = JSON.stringify({
    ...storedForm(declaration.input),
    startAt: declaration.isOldest ? 'oldest' : undefined,
    former: former.length > 0 ? former.map(({ input, position }) => ({ ...storedForm(input), position })) : undefined,
  });
  const fits = former.length === 0 || new TextEncoder().encode(message).length <= MESSAGE_BYTES_MAX;
  return fits ? message : messageOf({ ...declaration, former: former.slice(1) });
}

/**
 * Returns the message that a consumer in the master's list has declared, or null if the list lacks its input.
 */
export function listedMessage(
  listed: { readonly input: object | null; readonly former?: unknown } | null,
): string | null {
  return listed?.input ? messageOf(declarationOf(JSON.stringify({ ...listed.input, former: listed.former }))) : null;
}

/**
 * Returns the declaration of an instance that continues with `input`.
 * @param before the inputs of earlier instances. Those that `input` covers are no longer needed.
 */
export function declarationAfter(before: readonly FormerInput[], input: Input): Declaration {
  return { input, former: before.filter((each) => !covers(input, each.input)), isOldest: false };
}
