/**
 * Converts the issues that zod finds in a request to the validation errors (`RequestFault`) that the client
 * gets. An unknown field or parameter is an error too, so that a typo is not silently ignored. The error
 * lists the known names.
 */

import type { z } from 'zod';
import type { RequestFault } from './problem';

function namesOf(schema: z.ZodObject): readonly string[] {
  return Object.keys(schema.shape);
}

/**
 * Returns all validation errors of a value that the strict object `schema` has rejected. Each unknown field
 * gets an error of its own, with the field's name as the path.
 */
export function requestFaults(error: z.ZodError, schema: z.ZodObject): readonly RequestFault[] {
  return error.issues.flatMap((issue) => {
    if (issue.code !== 'unrecognized_keys') return [{ path: issue.path.join('.'), message: issue.message }];
    return unknownNames(issue.keys, namesOf(schema));
  });
}

/** Parses a JSON body with the strict object `schema`. An optional field that is null counts as absent. */
export function parseBody<Schema extends z.ZodObject>(
  schema: Schema,
  body: unknown,
): z.ZodSafeParseResult<z.output<Schema>> {
  if (typeof body !== 'object' || body === null || Array.isArray(body)) return schema.safeParse(body);
  const given = Object.entries(body).filter(([name, value]) => value !== null || !isOptional(name, schema));
  return schema.safeParse(Object.fromEntries(given));
}

function isOptional(name: string, schema: z.ZodObject): boolean {
  if (!namesOf(schema).includes(name)) return false;
  // A field is optional unless parsing an empty object reports an issue for that field.
  return schema.safeParse({}).error?.issues.some(({ path }) => path[0] === name) !== true;
}

/** These two limits keep an error response small, however many or long the unknown names are. */
const NAMES_SHOWN_MAX = 16;
const NAME_LENGTH_MAX = 80;

/**
 * Returns an error for each of the first `NAMES_SHOWN_MAX` unknown names, and one error that counts the rest.
 */
export function unknownNames(names: readonly string[], known: readonly string[]): readonly RequestFault[] {
  const faults = names.slice(0, NAMES_SHOWN_MAX).map((name) => ({
    path: name.length > NAME_LENGTH_MAX ? `${name.slice(0, NAME_LENGTH_MAX)}…` : name,
    message: unknownNameMessage(known),
  }));
  const more = names.length - faults.length;
  return more > 0 ? [...faults, { path: '', message: `${more} more names are not known` }] : faults;
}

/** Returns the message for an unknown name. The client sees the message after that name. */
function unknownNameMessage(known: readonly string[]): string {
  return known.length === 0 ? 'not known; none is accepted here' : `not known; known here: ${known.join(', ')}`;
}
