/** Types the entries that the options of a read, a subscription or a consumer select. */
import type { Entry } from './answers';

/** What every entry of a stream has. */
export interface InStream {
  readonly stream: string;
  readonly version: number;
}

/** Options that select only entries of streams. */
export type OfStreams = { readonly stream: string } | { readonly prefix: string | readonly string[] };

export type TypeOf<Read extends Entry> = NonNullable<Read['type']>;

/** The option `types`, which takes only the types of the view. A list of any strings is not checked. */
export interface OfTypes<Read extends Entry, Type extends string> {
  readonly types?: (readonly Type[] & (string extends Type ? unknown : readonly TypeOf<Read>[])) | undefined;
}

/** The entries of these types. */
export type Selected<Read extends Entry, Type extends string> = string extends Type | TypeOf<Read>
  ? Read
  : Extract<Read, { readonly type: Type }>;
