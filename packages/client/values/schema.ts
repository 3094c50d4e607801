/** Turns a schema, or a schema for each type of event, into one function that parses a value. */
import { argumentError } from '../options';
import { type Awaitable, isThenable, settle } from './awaitable';

/**
 * One problem that a Standard Schema has found in a value. `path` leads to the member that has the problem.
 */
export interface Issue {
  readonly message: string;
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
}

/**
 * The result of a Standard Schema's validation: the parsed value, or the issues that make the value invalid.
 */
export type Verdict<Value> =
  { readonly value: Value; readonly issues?: undefined } | { readonly issues: readonly Issue[] };

/**
 * The part of the Standard Schema interface (https://standardschema.dev) that the client uses. The schemas of
 * Zod, Valibot and ArkType implement it. `Value` is the type that readers get, and `Input` the type that
 * writers pass.
 */
export interface StandardSchema<Value = unknown, Input = Value> {
  readonly '~standard': {
    readonly validate: (value: unknown) => Verdict<Value> | Promise<Verdict<Value>>;
    readonly types?: { readonly input: Input; readonly output: Value } | undefined;
  };
}

/**
 * A check for the values of entries: a Standard Schema, or a function that returns the parsed value and
 * throws if the value is invalid. Both kinds may be async. Use a Standard Schema if the check itself can
 * fail, as in an outage: it refuses a value by returning issues, so an error that it throws is passed on as
 * it is.
 */
export type Schema<Value = unknown, Input = Value> =
  StandardSchema<Value, Input> | ((value: unknown) => Awaitable<Value>);

/** The type of the values that readers get from a schema, after any transformation. */
export type ValueOf<Of> =
  Of extends StandardSchema<infer Value, unknown>
    ? Value
    : Of extends (value: unknown) => infer Value
      ? Awaited<Value>
      : never;

/**
 * The type of the values that writers pass to a schema. For a function, it is the type that the function
 * returns.
 */
export type InputOf<Of> = Of extends StandardSchema<unknown, infer Input> ? Input : ValueOf<Of>;

/**
 * Parses a value as `JSON.parse` returned it, given the `type` of its entry. Throws or rejects if the value
 * is invalid, or with a `SchemaFailure` if the schema has reached no verdict.
 */
export interface Parse {
  (value: unknown, type: string | undefined): Awaitable<unknown>;
  /** Throws if the type has no schema. A parser that takes every type lacks this method. */
  readonly checkType?: (type: string | undefined) => void;
}

/**
 * Carries the error that a Standard Schema has thrown as its `cause`. That error says nothing about the
 * value.
 */
export class SchemaFailure extends Error {}

/**
 * Returns the parser for one schema.
 * @param name the words by which an error message refers to the schema
 * @throws TypeError if `schema` is neither a function nor a Standard Schema
 */
export function parserOf(schema: Schema, name = 'a schema'): Parse {
  // Standard Schemas are recognised first, because some are also functions that return their issues instead
  // of throwing.
  const standard = (schema as Partial<StandardSchema> | null)?.['~standard'];
  if (typeof standard?.validate === 'function')
    return (value) => settle(() => standard.validate(value), accepted, failed);
  if (typeof schema === 'function')
    return (value) => {
      const parsed = schema(value);
      return isThenable(parsed) ? parsed.then(unlessFailure) : unlessFailure(parsed);
    };
  throw new TypeError(`${name} must be a function or a Standard Schema, not ${schema === null ? null : typeof schema}`);
}

/**
 * Returns a parser that picks the schema by an entry's type, and that throws for a type without a schema.
 * @throws TypeError unless `schemas` maps at least one type to a schema
 */
export function eventParserOf(schemas: Readonly<Record<string, Schema>>): Parse {
  if (typeof schemas !== 'object' || schemas === null || '~standard' in schemas || Object.keys(schemas).length === 0)
    throw new TypeError('events takes an object with a schema for each type, such as { paid: schema }');
  const parsers = new Map<string | undefined, Parse>(
    Object.entries(schemas).map(([type, schema]) => [type, parserOf(schema, `the schema of "${type}"`)]),
  );
  const parserFor = (type: string | undefined): Parse => {
    const parse = parsers.get(type);
    if (parse !== undefined) return parse;
    throw argumentError(`the type ${JSON.stringify(type)} is not one of ${[...parsers.keys()].join(', ')}`);
  };
  const parse: Parse = (value, type) => parserFor(type)(value, type);
  return Object.assign(parse, { checkType: parserFor });
}

/**
 * Throws the error in a result such as that of Zod's `safeParse`, which would otherwise pass for a valid
 * value.
 */
function unlessFailure(parsed: unknown): unknown {
  const { success, error } = Object(parsed) as { readonly success?: unknown; readonly error?: unknown };
  if (success === false && error instanceof Error) throw error;
  return parsed;
}

function failed(cause: unknown): never {
  throw new SchemaFailure('the schema has failed', { cause });
}

/** Returns the value of a verdict, or throws a `TypeError` that lists its issues. */
function accepted<Value>(verdict: Verdict<Value>): Value {
  if (!verdict.issues) return verdict.value;
  const texts = verdict.issues.map(({ message, path = [] }) => {
    const place = Array.from(path, (step) => String(typeof step === 'object' ? step.key : step)).join('.');
    return place === '' ? message : `${place}: ${message}`;
  });
  throw new TypeError(texts.join('; '), { cause: verdict.issues });
}
