/** Lists the names and enumeration values in an OpenAPI document. */
import type { openApiDocument } from '#http/openapi/document';
import { under } from './under';

export function httpSurface({ paths, components }: ReturnType<typeof openApiDocument>): string[] {
  const routes = Object.entries(paths).flatMap(([path, methods]) =>
    Object.entries(methods).flatMap(([method, operation]) => under(`${method} ${path}`, namesAndValuesIn(operation))),
  );
  return [
    ...routes,
    ...Object.entries(components.schemas).flatMap(([id, schema]) => under(id, namesAndValuesIn(schema))),
  ];
}

function namesAndValuesIn(part: unknown): string[] {
  return [...namesIn(part), ...valuesIn(part, '')];
}

/** Parameters, successful statuses, media types, headers and JSON members, at any depth. */
function namesIn(part: unknown): string[] {
  if (typeof part !== 'object' || part === null) return [];
  const { name, in: place, responses = {}, content = {}, headers = {}, properties = {} } = Object(part);
  return [
    ...(typeof place === 'string' ? [`${place}:${name}`] : []),
    ...Object.keys(responses).filter((status) => Number(status) < 400),
    ...[content, headers, properties].flatMap(Object.keys),
    ...Object.values(part).flatMap(namesIn),
  ];
}

/** Lists enumeration values as `key=value`. The key is the nearest parameter, header or JSON member. */
function valuesIn(part: unknown, outerKey: string): string[] {
  if (typeof part !== 'object' || part === null) return [];
  const { properties = {}, headers = {}, example: _, examples: __, ...rest } = Object(part);
  const key = typeof rest.in === 'string' ? `${rest.in}:${rest.name}` : outerKey;
  const values: unknown[] = [rest.const, rest.enum].flat();
  return [
    ...values.filter((value) => typeof value === 'string').map((value) => `${key}=${value}`),
    ...Object.entries({ ...properties, ...headers }).flatMap(([name, schema]) => valuesIn(schema, name)),
    ...Object.values(rest).flatMap((inner) => valuesIn(inner, key)),
  ];
}
