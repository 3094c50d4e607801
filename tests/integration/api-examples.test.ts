/** The examples of the OpenAPI documents, sent to a fresh `npm start`. */

import type { OpenApiDocument } from '#http/openapi/document';
import { beyondCiSample } from '#tests/support/ci-sample';
import { eventually } from '#tests/support/eventually';
import { type ExampleRequest, exampleRequests } from '#tests/support/http/examples';
import { makePlace, NpmStart, type Place, removePlace } from '#tests/support/real/npm-start';
import { awaitGone } from '#tests/support/real/processes';

let place: Place;
let launcher: NpmStart;

const urlOf = (node: number) => `http://127.0.0.1:${place.port + node}`;

beforeAll(async () => {
  place = await makePlace();
  launcher = new NpmStart(place, [], { env: { AMQP_URL: process.env.RLOG_TEST_AMQP_URL } });
  await launcher.isUp();
});

afterAll(async () => {
  const { started } = launcher;
  launcher.signal('SIGTERM');
  await launcher.ended();
  await awaitGone(started, 30_000);
  await removePlace(place, [launcher]);
});

async function documentOf(node: number) {
  const document = (await (await fetch(`${urlOf(node)}/openapi.json`)).json()) as OpenApiDocument & {
    servers: { url: string }[];
  };
  expect(document.servers).toEqual([{ url: urlOf(node) }]);
  return document;
}

async function failuresOf(node: number, requests: readonly ExampleRequest[]): Promise<string[]> {
  const failures = [];
  for (const { operation, path, ...init } of requests) {
    const response = await fetch(urlOf(node) + path, init as RequestInit);
    const text = await response.text();
    if (!response.ok) failures.push(`${operation} as ${path}: ${response.status} ${text}`);
  }
  return failures;
}

test.each([...beyondCiSample(['the master', 0]), ['a secondary', 1]])(
  'every example succeeds at %s, and leaves the cluster and its entries whole',
  async (_, node) => {
    const requests = exampleRequests(await documentOf(node));
    expect(requests.length).toBeGreaterThan(40);
    expect(await failuresOf(node, requests)).toEqual([]);
    await eventually('all members vote', async () =>
      expect(await (await fetch(`${urlOf(0)}/health`)).json()).toMatchObject({ first: 1, voters: { up: 3 } }),
    );
  },
);
