/**
 * Adds an example request to an operation of the document, so that tools build a request that works.
 *
 * Postman needs two import settings for that: generate parameters from examples, and turn optional parameters
 * off. Otherwise it sends every parameter with an invented value.
 */
import type { Example } from './examples';

type Json = Readonly<Record<string, unknown>>;

export function withExample(operation: Json, example: Example): Json {
  const { parameters, requestBody } = operation as {
    readonly parameters?: readonly Json[];
    readonly requestBody?: { readonly content: Readonly<Record<string, Json>> };
  };
  return {
    ...operation,
    ...(parameters && { parameters: parameters.map((parameter) => parameterWith(parameter, example)) }),
    ...(requestBody && { requestBody: { ...requestBody, content: contentWith(requestBody.content, example) } }),
  };
}

function parameterWith(parameter: Json, { parameters = {} }: Example): Json {
  return { ...parameter, example: parameters[String(parameter.name)] };
}

function contentWith(content: Readonly<Record<string, Json>>, { json, lines }: Example): Json {
  const examples: Json = {
    'application/json': json,
    'application/x-ndjson': lines?.map((line) => `${JSON.stringify(line)}\n`).join(''),
  };
  return Object.fromEntries(
    Object.entries(content).map(([mediaType, media]) => [mediaType, { ...media, example: examples[mediaType] }]),
  );
}
