/**
 * Builds the OpenAPI 3.1 document of a node (https://spec.openapis.org/oas/v3.1.1) from the descriptions of
 * its routes (operation.ts). zod converts their schemas to JSON Schema. The order, the tags and the example
 * requests come from examples.ts.
 */
import { z } from 'zod';
import { VERSION } from '#process/version';
import { PROBE_PATHS } from '../probe-routes';
import { PROBLEM_MEDIA_TYPE } from '../problem';
import { PROBLEM_KINDS, type ProblemRow } from '../problem-kinds';
import type { Example } from './examples';
import { SECTIONS } from './examples';
import type { Contents, DescribedResponse, Operation, Operations } from './operation';
import { problemSchemaId, problemSchemas } from './problem-schemas';
import { widen } from './widen';

/** A part of the document. */
export type Json = Readonly<Record<string, unknown>>;

/** The fields of the document that code reads. The document itself has more fields. */
export interface OpenApiDocument {
  readonly openapi: string;
  readonly info: { readonly title: string; readonly version: string; readonly description: string };
  /** The operations by path, and then by method in lower case. */
  readonly paths: Readonly<Record<string, Readonly<Record<string, Json>>>>;
  readonly components: { readonly schemas: Readonly<Record<string, Json>> };
}

const NDJSON = 'application/x-ndjson';
/** The problems with which every route can answer. */
const COMMON_PROBLEMS = [
  PROBLEM_KINDS.invalidRequest,
  PROBLEM_KINDS.misdirected,
  PROBLEM_KINDS.internal,
  PROBLEM_KINDS.wrongLog,
];
/** The problems that are added to every route except the probes, which need no token. */
const TOKEN_PROBLEMS = [PROBLEM_KINDS.unauthorized, PROBLEM_KINDS.notPermitted];

/** Returns the document of a node that has this role and serves these routes. */
export function openApiDocument(role: string, operations: Operations): OpenApiDocument {
  const schemas: Record<string, Json> = {};
  const paths: Record<string, Record<string, Json>> = {};
  for (const [name, schema] of problemSchemas()) schemas[problemSchemaId(name)] = jsonOf(schema, 'output', schemas);
  const sections = SECTIONS.filter(({ examples }) => Object.keys(examples).some((route) => route in operations));
  const listed = sections.flatMap(({ examples }) => Object.keys(examples));
  // The routes with examples come first, in the order of `SECTIONS`. Any other routes follow.
  for (const route of new Set([...listed, ...Object.keys(operations)])) {
    const operation = operations[route];
    if (operation === undefined) continue;
    const section = sections.find(({ examples }) => route in examples);
    const described = { tags: section && [section.name], ...operationOf(route, operation, schemas) };
    const [method = '', path = ''] = route.split(' ');
    const template = path.replace(/:(\w+)/g, '{$1}');
    paths[template] = {
      ...paths[template],
      [method.toLowerCase()]: withExample(described, section?.examples[route] ?? {}),
    };
  }
  const document = {
    openapi: '3.1.0',
    info: {
      title: `replicated-log: ${role}`,
      version: VERSION,
      description: [
        `This node has the role **${role}**, whatever its name. Reload after a failover.`,
        'Every operation has an example that works on a fresh `npm start`. Start with `POST /messages`.',
        'Every answer has the header `X-Request-Id`. Errors are problems (RFC 9457) whose `type` can be opened.',
      ].join('\n\n'),
      license: { name: 'MIT', identifier: 'MIT' },
    },
    servers: [{ url: '/' }],
    security: [{ token: [] }, {}],
    tags: sections.map(({ name, description }) => ({ name, description })),
    paths,
    components: { schemas, securitySchemes: { token: { type: 'http', scheme: 'bearer' } } },
  };
  // zod refers to named schemas under `$defs`, but `jsonOf` has moved them to the document's components.
  return JSON.parse(JSON.stringify(document).replaceAll('"#/$defs/', '"#/components/schemas/')) as OpenApiDocument;
}

/**
 * Returns the JSON Schema of a body, and moves the named schemas that it refers to into `schemas`. `widen`
 * loosens the schema, so that a generated client also accepts the responses of later releases.
 */
function jsonOf(schema: z.ZodType, io: 'input' | 'output', schemas: Record<string, Json>): Json {
  const {
    $schema: _,
    $defs = {},
    ...json
  } = widen(z.toJSONSchema(schema, { io, unrepresentable: 'any' }), io) as {
    readonly $schema?: string;
    readonly $defs?: Readonly<Record<string, Json>>;
  };
  Object.assign(schemas, $defs);
  return json;
}

function operationOf(route: string, operation: Operation, schemas: Record<string, Json>): Json {
  const { summary, description, path, query, headers = {}, body, responses, problems = [] } = operation;
  const isProbe = PROBE_PATHS.has(route.replace('GET ', ''));
  const common = [
    ...COMMON_PROBLEMS,
    ...(isProbe ? [] : TOKEN_PROBLEMS),
    ...(route.startsWith('POST ') ? [PROBLEM_KINDS.crossOrigin] : []),
  ];
  const parameters = [...parametersOf('path', path), ...parametersOf('query', query), ...headerParameters(headers)];
  return {
    operationId: route
      .toLowerCase()
      .replace(/[^a-z]+([a-z])/g, (_, letter: string) => letter.toUpperCase())
      .replace(/\W/g, ''),
    summary,
    ...(description === undefined ? {} : { description }),
    ...(isProbe ? { security: [] } : {}),
    ...(parameters.length === 0 ? {} : { parameters }),
    ...(body === undefined ? {} : { requestBody: { required: true, content: contentOf(body, 'input', schemas) } }),
    responses: {
      ...Object.fromEntries(
        Object.entries(responses).map(([status, response]) => [status, responseOf(response, schemas)]),
      ),
      ...problemResponses([...new Set([...common, ...problems, ...forwardingProblems(problems)])]),
    },
  };
}

function parametersOf(place: 'path' | 'query', schema: z.ZodObject | undefined): readonly Json[] {
  if (schema === undefined) return [];
  const { properties = {}, required = [] } = z.toJSONSchema(schema, { io: 'input', unrepresentable: 'any' }) as {
    readonly properties?: Readonly<Record<string, Json>>;
    readonly required?: readonly string[];
  };
  return Object.entries(properties).map(([name, { description, ...property }]) => ({
    name,
    in: place,
    ...(place === 'path' || required.includes(name) ? { required: true } : {}),
    description,
    schema: withoutNull(property),
  }));
}

/**
 * Removes null from the schema of a parameter. The zod schemas use null for an absent parameter, but a client
 * cannot send null in a URL.
 */
function withoutNull({ default: fallback, type, anyOf, ...schema }: Json): Json {
  const types = Array.isArray(type) ? type.filter((name) => name !== 'null') : type;
  const choices = Array.isArray(anyOf) ? (anyOf as readonly Json[]).filter((choice) => choice.type !== 'null') : [];
  return {
    ...schema,
    ...(types === undefined ? {} : { type: Array.isArray(types) && types.length === 1 ? types[0] : types }),
    ...(choices.length > 1 ? { anyOf: choices } : choices[0]),
    ...(fallback === undefined || fallback === null ? {} : { default: fallback }),
  };
}

function headerParameters(headers: Readonly<Record<string, string>>): readonly Json[] {
  return Object.entries(headers).map(([name, description]) => ({
    name,
    in: 'header',
    description,
    schema: { type: 'string' },
  }));
}

function responseOf({ description, content, headers }: DescribedResponse, schemas: Record<string, Json>): Json {
  const described = Object.entries(headers ?? {}).map(([name, meaning]) => [
    name,
    { description: meaning, schema: { type: 'string' } },
  ]);
  return {
    description,
    ...(described.length === 0 ? {} : { headers: Object.fromEntries(described) }),
    ...(content === undefined ? {} : { content: contentOf(content, 'output', schemas) }),
  };
}

/**
 * Returns the `content` object of a request or response, with a schema for each media type.
 *
 * OpenAPI 3.1 cannot describe the single lines of NDJSON. The schema of a line therefore goes into
 * `x-itemSchema`, which is named after `itemSchema` of OpenAPI 3.2.
 *
 * A response may be available both as JSON and as NDJSON or server-sent events. If those two formats were
 * described as strings, a generated client would return the unusable union of the JSON type and string. So if
 * the JSON response is a list, both formats get the schema of that list. For any other JSON response, NDJSON
 * gets the schema of one line.
 */
function contentOf(contents: Contents, io: 'input' | 'output', schemas: Record<string, Json>): Json {
  const jsonResponse = io === 'output' ? contents['application/json'] : undefined;
  const listSchema = jsonResponse instanceof z.ZodArray ? jsonOf(jsonResponse, io, schemas) : null;
  const entries = Object.entries(contents).map(([mediaType, schema]) => {
    const ownSchema = jsonOf(schema, io, schemas);
    if (mediaType === 'text/event-stream' && listSchema !== null)
      return [mediaType, { schema: { ...listSchema, description: 'Each item is the data of one event.' } }];
    if (mediaType !== NDJSON) return [mediaType, { schema: ownSchema }];
    const data = jsonResponse === undefined ? { type: 'string' } : (listSchema ?? ownSchema);
    return [mediaType, { schema: { ...data, description: 'One JSON value per line.' }, 'x-itemSchema': ownSchema }];
  });
  return Object.fromEntries(entries) as Json;
}

/**
 * Returns the problems that forwarding adds to a route with these `problems`. With FORWARD_TO_MASTER, a node
 * that would send the client elsewhere forwards the request to the master instead.
 */
function forwardingProblems(problems: readonly ProblemRow[]): readonly ProblemRow[] {
  const { notMaster, standby, nodeUnreachable, noMaster, overloaded, shuttingDown } = PROBLEM_KINDS;
  const isForwarded = problems.includes(notMaster) || problems.includes(standby);
  return isForwarded ? [nodeUnreachable, noMaster, overloaded, shuttingDown] : [];
}

/**
 * Returns one response for each status among `kinds`. Its schema allows every kind of problem with that
 * status.
 */
function problemResponses(kinds: readonly ProblemRow[]): Json {
  const statuses = [...new Set(kinds.map(({ status }) => status))].sort((a, b) => a - b);
  const responses = statuses.map((status) => {
    const withStatus = kinds.filter((kind) => kind.status === status);
    const refs = withStatus.map(({ name }) => ({ $ref: `#/components/schemas/${problemSchemaId(name)}` }));
    const schema = refs.length === 1 ? refs[0] : { anyOf: refs };
    const description = withStatus.map(({ name, title }) => `\`${name}\`: ${title}.`).join(' ');
    return [status, { description, content: { [PROBLEM_MEDIA_TYPE]: { schema } } }];
  });
  return Object.fromEntries(responses) as Json;
}

/**
 * Adds an example request to an operation of the document, so that tools build a request that works.
 *
 * Postman needs two import settings for that: generate parameters from examples, and turn optional parameters
 * off. Otherwise it sends every parameter with an invented value.
 */
function withExample(operation: Json, example: Example): Json {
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
