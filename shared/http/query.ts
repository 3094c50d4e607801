/**
 * Parses and validates the query string of a request, and defines the zod schemas of common parameters.
 *
 * Validation is strict. An unknown parameter is an error, except for the cache buster `_`. A parameter that
 * takes one value must not be given twice, because only one of the values could be meant.
 */
import type Router from '@koa/router';
import type { Context, Middleware } from 'koa';
import { z } from 'zod';
import { idFault } from '#protocol/entry';
import { invalidRequest, type RequestFault, sendProblem } from './problem';
import { requestFaults, unknownNames } from './request-faults';

/**
 * The parameters of a query by name. A value is a string, or a list if the parameter was given more than
 * once.
 */
export type Query = Readonly<Record<string, unknown>>;

/**
 * Splits the query string as `ctx.query` does, but without Koa's cache. That cache uses the whole query
 * string as a property name, so V8 creates a hidden class for each distinct query.
 */
export function queryIn({ querystring }: Pick<Context, 'querystring'>): Query {
  const query: Record<string, string | string[]> = {};
  for (const [name, value] of new URLSearchParams(querystring)) {
    const before = Object.hasOwn(query, name) ? query[name] : undefined;
    if (Array.isArray(before)) before.push(value);
    else query[name] = before === undefined ? value : [before, value];
  }
  return query;
}

/** A parameter with any text. A repeated parameter arrives as a list, and therefore fails. */
export const singleParameter = z.string({ error: 'must be given once' });

/** The schema of a boolean parameter. It ignores case, because Python and .NET write `True`. */
export const booleanParameter = singleParameter
  .toLowerCase()
  .pipe(z.enum(['true', 'false'], { error: 'must be true or false' }))
  .transform((text) => text === 'true')
  .meta({ type: 'boolean' });

/** A parameter that is the id of an entry. */
export const idField = singleParameter.superRefine((text, context) => {
  const message = idFault(text);
  if (message !== null) context.addIssue({ code: 'custom', message });
});

/** Returns the schema of a parameter that is a whole number of `min` or more. `rule` is the error message. */
export function wholeNumber(min: number, rule = `must be a whole number of ${min} or more`) {
  return singleParameter
    .transform((text, context): number => {
      const value = /^[0-9]{1,16}$/.test(text) ? Number(text) : Number.NaN;
      if (Number.isSafeInteger(value) && value >= min) return value;
      context.addIssue({ code: 'custom', message: rule });
      return z.NEVER;
    })
    .meta({ type: 'integer', minimum: min });
}

/** Parses a query with a strict schema. Returns the parsed values, or all validation errors. */
export function parseQuery<Schema extends z.ZodObject>(
  schema: Schema,
  query: Query,
): { readonly data: z.output<Schema> } | { readonly faults: readonly RequestFault[] } {
  const read = schema.safeParse(withoutCacheBuster(query));
  return read.success ? { data: read.data } : { faults: requestFaults(read.error, schema) };
}

/** Removes the parameter `_`. jQuery and others add it with a new value to each request, to bypass caches. */
function withoutCacheBuster(query: Query): Query {
  if (query._ === undefined) return query;
  const { _, ...rest } = query;
  return rest;
}

const queryReaders = new WeakSet<Middleware>();

/**
 * Marks a route's handler as one that validates its own query, so that `refuseQueries` lets its requests
 * pass.
 */
export function readsQuery(handler: Middleware): Middleware {
  queryReaders.add(handler);
  return handler;
}

/** Returns whether `handler` was marked with `readsQuery`. */
export function isQueryReader(handler: Middleware): boolean {
  return queryReaders.has(handler);
}

/**
 * Creates middleware that refuses (400) any query parameter at the routes whose handler is not marked with
 * `readsQuery`. Those routes would otherwise ignore the parameter silently.
 */
export function refuseQueries(router: Router): Middleware {
  return async (ctx, next) => {
    if (ctx.querystring === '') return next();
    const { route, pathAndMethod } = router.match(ctx.path, ctx.method);
    if (!route) return next();
    const validatesOwnQuery = pathAndMethod.some(({ stack }) =>
      stack.some((handler) => queryReaders.has(handler as Middleware)),
    );
    if (validatesOwnQuery) return next();
    const names = Object.keys(withoutCacheBuster(ctx.query));
    return names.length === 0 ? next() : sendProblem(ctx, invalidRequest(unknownNames(names, [])));
  };
}
