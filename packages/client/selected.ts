/**
 * Defines the types that narrow the entries of a read, a subscription or a consumer according to its options.
 * For example, a read with `stream` yields entries whose `stream` and `version` are not optional.
 */
import type { Entry } from './answers';

/** The members that every entry of a stream has. */
export interface InStream {
  readonly stream: string;
  readonly version: number;
}

/** Options that select only entries of streams. */
export type OfStreams = { readonly stream: string } | { readonly prefix: string | readonly string[] };

/** The union of the values that `type` can have in the entries `Read`. */
export type TypeOf<Read extends Entry> = NonNullable<Read['type']>;

/**
 * The option `types` of a view. In a list of literals such as `['paid']`, the compiler accepts only the event
 * types that the view knows. A list that is declared as `string[]` is accepted unchecked.
 */
export interface OfTypes<Read extends Entry, Type extends string> {
  readonly types?: (readonly Type[] & (string extends Type ? unknown : readonly TypeOf<Read>[])) | undefined;
}

/**
 * The entries that a read with the option `types` yields: the variants of `Read` whose `type` is in `Type`.
 * If `Type` or `Read['type']` is just `string`, nothing is narrowed.
 */
export type Selected<Read extends Entry, Type extends string> = string extends Type | TypeOf<Read>
  ? Read
  : Extract<Read, { readonly type: Type }>;
