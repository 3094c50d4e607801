/**
 * Widens the JSON schemas that zod writes to what clients may rely on (docs/compatibility.md). The zod
 * schemas stay exact, because the compiler compares them with the types of this release.
 */

type Json = Readonly<Record<string, unknown>>;

/** Widens every schema in `schema`, as that of a request body (`input`) or of a response (`output`). */
export function widen(schema: Json, io: 'input' | 'output'): Json {
  const rule = io === 'input' ? withNullableMembers : opened;
  return JSON.parse(JSON.stringify(schema), (_, part: unknown) =>
    typeof part === 'object' && part !== null && 'type' in part ? rule(part) : part,
  ) as Json;
}

/** A later release may add members to an object, and values to an enumeration. One value is a constant. */
function opened(schema: Json): Json {
  const { additionalProperties, ...open } = schema;
  if (additionalProperties === false) return open;
  const { type, enum: known, ...rest } = schema;
  return Array.isArray(known) && known.length > 1 ? { ...rest, anyOf: [{ type, enum: known }, { type }] } : schema;
}

/** An optional member that is null counts as absent. */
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
