/**
 * Loosens the JSON Schemas that zod generates, so that they promise only what clients may rely on
 * (docs/compatibility.md). A client that is generated from the document then also accepts the responses of
 * later releases. The zod schemas stay exact, because the compiler compares them with the types of this
 * release.
 */

type Json = Readonly<Record<string, unknown>>;

/**
 * Widens `schema` and all schemas nested in it. `io` is `input` for a request body, and `output` for a
 * response.
 */
export function widen(schema: Json, io: 'input' | 'output'): Json {
  const rule = io === 'input' ? withNullableMembers : withUnknownAllowed;
  return JSON.parse(JSON.stringify(schema), (_, part: unknown) =>
    typeof part === 'object' && part !== null && 'type' in part ? rule(part) : part,
  ) as Json;
}

/**
 * Allows unknown fields in an object and unknown values in an enumeration, because a later release may add
 * them. An enumeration with a single value is a constant, and stays closed.
 */
function withUnknownAllowed(schema: Json): Json {
  const { additionalProperties, ...open } = schema;
  if (additionalProperties === false) return open;
  const { type, enum: known, ...rest } = schema;
  return Array.isArray(known) && known.length > 1 ? { ...rest, anyOf: [{ type, enum: known }, { type }] } : schema;
}

/** Allows null for the optional fields of an object, because the node treats null as absent. */
function withNullableMembers(schema: Json): Json {
  const { properties, required = [] } = schema as { properties?: Record<string, Json>; required?: string[] };
  if (properties === undefined) return schema;
  const members = Object.entries(properties).map(([name, member]) => [
    name,
    required.includes(name) ? member : nullable(member),
  ]);
  return { ...schema, properties: Object.fromEntries(members) };
}

function nullable(member: Json): Json {
  if ('type' in member && !('enum' in member || 'const' in member)) return { ...member, type: [member.type, 'null'] };
  const { description, ...schema } = member;
  return { description, anyOf: [schema.anyOf ?? schema, { type: 'null' }].flat() };
}
