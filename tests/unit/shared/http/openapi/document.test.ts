/** The OpenAPI documents of both roles. That responses fit them is checked by every test that asks. */
import type Koa from 'koa';
import pino from 'pino';
import { z } from 'zod';
import type { Json } from '#http/openapi/document';
import type { Operations } from '#http/openapi/operation';
import { routesOf } from '#http/pages/document-routes';
import { createMasterApp } from '#master/http/app';
import { masterOperations } from '#master/http/openapi/operations';
import { MetricsPage } from '#node/metrics/page';
import { createSecondaryApp } from '#secondary/http/app';
import { SECONDARY_OPERATIONS } from '#secondary/http/operations';
import { FakeMaster } from '#tests/support/fakes/master';
import { FakeSecondary } from '#tests/support/fakes/secondary';
import { type Description, descriptionOf, routerOf, WHERE } from '#tests/support/http/description';
import { exampleRequests } from '#tests/support/http/examples';

const logger = pino({ level: 'silent' });
const { signal: stopping } = new AbortController();
const http = { bodyBytesMax: 1024 };
const metrics = new MetricsPage({ logName: 'rlog', nodeId: 'node' });

function secondary(faultInjection: boolean): Koa {
  const settings = { faultInjection, http };
  return createSecondaryApp({ secondary: new FakeSecondary(), logger, stopping, metrics, settings });
}

function master(): Koa {
  const settings = { defaultWriteConcern: 1, messageBytesMax: 64, logName: 'rlog', http } as const;
  return createMasterApp({ master: new FakeMaster(), logger, stopping, metrics, settings });
}

const ROLES: readonly [role: string, app: Koa, operations: Operations][] = [
  ['master', master(), masterOperations('rlog')],
  ['secondary', secondary(true), SECONDARY_OPERATIONS],
];

/** The objects with this key, at any depth. */
function partsWith(key: string, part: unknown): readonly Json[] {
  if (typeof part !== 'object' || part === null) return [];
  return [...(key in part ? [part as Json] : []), ...Object.values(part).flatMap((inner) => partsWith(key, inner))];
}

describe.each(ROLES)('the document of a %s', (role, app, operations) => {
  const { document } = descriptionOf(app) as Description;
  const all = Object.values(document.paths).flatMap((methods) => Object.values(methods));

  it('has every route', () => {
    const missing = routesOf(routerOf(app)).filter((route) => !(route in operations));
    expect(missing.map((route) => `${route} is served and not described: ${WHERE}`)).toEqual([]);
  });

  it('has nothing that is not served', () => {
    const routes = routesOf(routerOf(app));
    expect(Object.keys(operations).filter((route) => !routes.includes(route))).toEqual([]);
  });

  it('says that the title is a role, because a node can be named after the other one', () => {
    expect(document.info.description).toContain(`has the role **${role}**, whatever its name`);
  });

  it('is of OpenAPI 3.1, names the role, and refers to nothing that it lacks', () => {
    expect(document).toMatchObject({ openapi: '3.1.0', info: { title: `replicated-log: ${role}` } });
    const references = [...JSON.stringify(document).matchAll(/"\$ref":"#\/components\/schemas\/([^"]+)"/g)];
    expect(references.length).toBeGreaterThan(10);
    expect(references.filter(([, name = '']) => !(name in document.components.schemas))).toEqual([]);
    expect(JSON.stringify(document)).not.toContain('$defs');
  });

  it('names each operation once, and describes each parameter', () => {
    expect(new Set(all.map(({ operationId }) => operationId)).size).toBe(all.length);
    const parameters = all.flatMap((operation) => (operation.parameters ?? []) as readonly Json[]);
    for (const parameter of parameters)
      expect(parameter).toMatchObject({ name: expect.any(String), description: expect.stringMatching(/\.$/) });
  });

  it('begins with appending and reading, and has an example of every operation', () => {
    const operations = new Set(exampleRequests(document).map(({ operation }) => operation));
    expect([...operations].slice(0, 2)).toEqual(['POST /messages', 'GET /messages']);
    expect(operations.size).toBe(all.length);
  });

  it('has no default but the one that the node applies', () => {
    expect(new Set(partsWith('default', document).map((part) => part.default))).toEqual(new Set(['asc']));
  });

  it('has enumerations of one type each', () => {
    const enumerations = partsWith('enum', document);
    expect(enumerations.length).toBeGreaterThan(5);
    expect(enumerations.filter(({ type }) => typeof type !== 'string')).toEqual([]);
  });

  it('has the parameters of each path', () => {
    for (const [path, methods] of Object.entries(document.paths))
      for (const { parameters = [] } of Object.values(methods)) {
        const described = (parameters as readonly Json[]).filter((parameter) => parameter.in === 'path');
        expect(described.map(({ name }) => `{${name}}`)).toEqual(path.match(/\{\w+\}/g) ?? []);
      }
  });
});

test('the schemas of requests are those that validate', () => {
  const { paths, components } = (descriptionOf(master()) as Description).document;
  expect(paths['/messages']?.get?.parameters).toContainEqual({
    name: 'limit',
    in: 'query',
    description: 'Maximum number of entries.',
    schema: { type: 'integer', minimum: 1 },
    example: 100,
  });
  expect(paths['/members/what-if']?.get?.parameters).toMatchObject([{ name: 'lose', required: true }]);
  expect(paths['/messages']?.post?.requestBody).toMatchObject({
    content: { 'application/json': { schema: { $ref: '#/components/schemas/Append' } } },
  });
  expect(components.schemas.Append).toMatchObject({
    type: 'object',
    required: ['message'],
    additionalProperties: false,
    properties: { message: { type: 'string' }, id: {}, w: {}, timeoutMs: {} },
  });
  expect(paths['/members/force']?.post?.requestBody).toMatchObject({
    content: { 'application/json': { schema: { properties: { log: { enum: ['rlog', 'new'] } } } } },
  });
});

describe('what a later release may answer', () => {
  const description = descriptionOf(master()) as Description;
  const { schemas } = description.document.components;
  const index = { role: 'master', links: {} };
  const problem = { type: '/problems/no-quorum', title: 'Reworded', status: 503, detail: '', stored: false };
  const fits = (schema: unknown, value: unknown): boolean => z.fromJSONSchema(schema as Json).safeParse(value).success;

  test.each([
    ['another member', { ...index, added: 1 }, /Unrecognized key: "added"/],
    ['another value of an enumeration', { ...index, role: 'witness' }, /role: Invalid option/],
  ])('%s fits the document, but fails the tests of this release', (_, value, fault) => {
    const [json] = partsWith('application/json', description.document.paths['/']);
    expect(fits((json?.['application/json'] as Json | undefined)?.schema, value)).toBe(true);
    const response = { status: 200, headers: { 'content-type': 'application/json' }, text: JSON.stringify(value) };
    expect(() => description.check({ path: '/' }, response)).toThrow(fault);
  });

  test('another title and nested member fit a problem, but another type does not', () => {
    expect(fits(schemas['problem.no-quorum'], { ...problem, quorum: { required: 2, alive: 1, added: 1 } })).toBe(true);
    expect(fits(schemas['problem.no-quorum'], { ...problem, type: '/problems/standby' })).toBe(false);
  });
});

test.each(ROLES)('in the requests to a %s, exactly the optional members may be null', (_, app) => {
  const { paths, components } = (descriptionOf(app) as Description).document;
  const bodies = partsWith('requestBody', paths).map(({ requestBody }) => requestBody);
  const objects = partsWith('properties', [bodies, components.schemas.Append, components.schemas.BulkLine]);
  expect(objects.length).toBeGreaterThan(2);
  for (const { properties, required = [] } of objects)
    for (const [name, member] of Object.entries(properties as Record<string, Json>)) {
      // A list of entries refers to other schemas, and is never null.
      const takesNull = member.type !== 'array' && z.fromJSONSchema(member).safeParse(null).success;
      expect([name, takesNull]).toEqual([name, !(required as string[]).includes(name)]);
    }
});

test('a route that is off is not in it', () => {
  const { paths } = (descriptionOf(secondary(false)) as Description).document;
  expect(Object.keys(paths)).toContain('/messages');
  expect(Object.keys(paths)).not.toContain('/faults');
});
