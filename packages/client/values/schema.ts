/** Turns a schema, or a schema for each type of event, into one function that parses a value. */
import { type Awaitable, isThenable } from './awaitable';

export interface Issue {
  readonly message: string;
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
}

export type Verdict<Value> =
  { readonly value: Value; readonly issues?: undefined } | { readonly issues: readonly Issue[] };

/** What the client uses of https://standardschema.dev, which Zod, Valibot and ArkType implement. */
export interface StandardSchema<Value = unknown, Input = Value> {
  readonly '~standard': {
    readonly validate: (value: unknown) => Verdict<Value> | Promise<Verdict<Value>>;
    readonly types?: { readonly input: Input; readonly output: Value } | undefined;
  };
}

/** A function returns the parsed value, or throws. Both kinds may be async. */
export type Schema<Value = unknown, Input = Value> =
  StandardSchema<Value, Input> | ((value: unknown) => Awaitable<Value>);

/** What a schema gives to readers. */
export type ValueOf<Of> =
  Of extends StandardSchema<infer Value, unknown>
    ? Value
    : Of extends (value: unknown) => infer Value
      ? Awaited<Value>
      : never;

/** What a schema takes from writers. */
export type InputOf<Of> = Of extends StandardSchema<unknown, infer Input> ? Input : ValueOf<Of>;

/** Gets a value as `JSON.parse` returns it, and the `type` of its entry. Throws if it is invalid. */
export type Parse = (value: unknown, type: string | undefined) => Awaitable<unknown>;

/** @throws TypeError */
export function parserOf(schema: Schema, name = 'a schema'): Parse {
  // Some Standard Schemas are functions too, which return their issues instead of throwing them.
  const standard = (schema as Partial<StandardSchema> | null)?.['~standard'];
  if (typeof standard?.validate === 'function')
    return (value) => {
      const verdict = standard.validate(value);
      return isThenable(verdict) ? verdict.then(accepted) : accepted(verdict);
    };
  if (typeof schema === 'function')
    return (value) => {
      const parsed = schema(value);
      return isThenable(parsed) ? parsed.then(unlessFailure) : unlessFailure(parsed);
    };
  throw new TypeError(`${name} must be a function or a Standard Schema, not ${schema === null ? null : typeof schema}`);
}

/** @throws TypeError */
export function eventParserOf(schemas: Readonly<Record<string, Schema>>): Parse {
  if (typeof schemas !== 'object' || schemas === null || '~standard' in schemas || Object.keys(schemas).length === 0)
    throw new TypeError('events takes an object with a schema for each type, such as { paid: schema }');
  const parsers = new Map<string | undefined, Parse>(
    Object.entries(schemas).map(([type, schema]) => [type, parserOf(schema, `the schema of "${type}"`)]),
  );
  return (value, type) => {
    const parse = parsers.get(type);
    if (parse !== undefined) return parse(value, type);
    throw new TypeError(`the type ${JSON.stringify(type)} is not one of ${[...parsers.keys()].join(', ')}`);
  };
}

/** A function such as `safeParse` returns its failure, which would pass for a value. */
function unlessFailure(parsed: unknown): unknown {
  const { success, error } = Object(parsed) as { readonly success?: unknown; readonly error?: unknown };
  if (success === false && error instanceof Error) throw error;
  return parsed;
}

function accepted<Value>(verdict: Verdict<Value>): Value {
  if (!verdict.issues) return verdict.value;
  const texts = verdict.issues.map(({ message, path = [] }) => {
    const place = Array.from(path, (step) => String(typeof step === 'object' ? step.key : step)).join('.');
    return place === '' ? message : `${place}: ${message}`;
  });
  throw new TypeError(texts.join('; '), { cause: verdict.issues });
}
