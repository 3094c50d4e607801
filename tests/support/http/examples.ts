/** Builds the example requests of an OpenAPI document, as a reader of the document would. */
import type { Json, OpenApiDocument } from '#http/openapi/document';
import type { Asked } from './ask';

export interface ExampleRequest extends Asked {
  /** As `GET /messages/{seq}`. */
  readonly operation: string;
}

/** In the document's order, one for each media type. Throws if a required part has no example. */
export function exampleRequests({ paths }: OpenApiDocument): readonly ExampleRequest[] {
  return Object.entries(paths).flatMap(([template, methods]) =>
    Object.entries(methods).flatMap(([method, operation]) => requestsOf(method.toUpperCase(), template, operation)),
  );
}

function requestsOf(method: string, template: string, described: Json): readonly ExampleRequest[] {
  const operation = `${method} ${template}`;
  const missing = (part: string) => new Error(`${operation} has no ${part}: add it to shared/http/openapi/examples.ts`);
  if (described.tags === undefined) throw missing('example');
  let path = template;
  const query = new URLSearchParams();
  const headers: Record<string, string> = {};
  for (const parameter of (described.parameters ?? []) as readonly Json[]) {
    const name = String(parameter.name);
    if (parameter.required === true && parameter.example === undefined) throw missing(`example of ${name}`);
    for (const value of [parameter.example ?? (parameter.schema as Json).default ?? []].flat().map(String)) {
      if (parameter.in === 'path') path = path.replace(`{${name}}`, value);
      else if (parameter.in === 'query') query.append(name, value);
      else headers[name] = value;
    }
  }
  const request = { operation, method, path: query.size === 0 ? path : `${path}?${query}`, headers };
  const { content } = (described.requestBody ?? {}) as { readonly content?: Readonly<Record<string, Json>> };
  if (content === undefined) return [request];
  return Object.entries(content).map(([mediaType, { example }]) => {
    if (example === undefined) throw missing(`example of ${mediaType}`);
    const body = typeof example === 'string' ? example : JSON.stringify(example);
    return { ...request, headers: { ...headers, 'Content-Type': mediaType }, body };
  });
}
