import type { IncomingMessage, ServerResponse } from 'node:http';
import { RoleAdapter } from '#node/host/role-adapter';

/** An app that notes the requests that it gets. */
function appOf(name: string, taken: string[]) {
  return {
    callback: () => async (request: IncomingMessage) => {
      taken.push(`${name} ${request.url}`);
    },
  };
}

test('a request goes to the present role, and one that comes during a change to the next', async () => {
  const adapter = new RoleAdapter();
  const taken: string[] = [];
  const handle = adapter.callback();
  const ask = (url: string) => handle({ url } as IncomingMessage, {} as ServerResponse);
  adapter.serve(appOf('secondary', taken));
  await ask('/1');
  adapter.pause();
  const held = [ask('/2'), ask('/3')];
  await Promise.resolve();
  expect(taken).toEqual(['secondary /1']);
  adapter.serve(appOf('master', taken));
  await Promise.all(held);
  expect(taken).toEqual(['secondary /1', 'master /2', 'master /3']);
});
