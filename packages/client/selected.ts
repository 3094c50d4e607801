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
 * The option `types` of a view. The compiler accepts only the event types that the view knows, but it does
 * not check a list of the type `string[]`.
 */
export interface OfTypes<Read extends Entry, Type extends string> {
  readonly types?: (readonly Type[] & (string extends Type ? unknown : readonly TypeOf<Read>[])) | undefined;
}

/**
 * The variants of `Read` that have one of the event types `Type`, or all of `Read` if either side allows any
 * string.
 */
export type Selected<Read extends Entry, Type extends string> = string extends Type | TypeOf<Read>
  ? Read
  : Extract<Read, { readonly type: Type }>;
