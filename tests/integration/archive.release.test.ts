/** The project without Git and without a build, in a folder whose name upsets URLs, patterns and shells. */
import { cpSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { HttpNode } from '#tests/support/http/http-node';
import { makePlace, NpmStart, removePlace } from '#tests/support/real/npm-start';
import { ROOT } from '#tools/build';
import { testWithPrivateNode } from './amqp/with-private-node';

const SOURCES = 'package.json package-lock.json tsconfig.json packages rabbitmq services shared tools'.split(' ');

testWithPrivateNode('npm start builds the console and boots RabbitMQ in a folder of any name', async () => {
  const root = mkdtempSync(join(tmpdir(), "Ann's C# & 100% лог (1) "));
  for (const path of SOURCES) cpSync(join(ROOT, path), join(root, path), { recursive: true });
  symlinkSync(join(ROOT, 'node_modules'), join(root, 'node_modules'));
  const place = await makePlace();
  const launcher = new NpmStart({ ...place, dataDir: join(root, 'data') }, [], {
    program: [join(root, 'tools/run.js'), 'tools/start.ts'],
    env: { DOCKER_HOST: `unix://${place.dataDir}/no-docker.sock` },
  });
  try {
    await launcher.isUp();
    const master = new HttpNode('master', `http://127.0.0.1:${place.port}`);
    expect((await master.post({ message: 'hello', w: 3 })).status).toBe(201);
    expect((await master.ask({ path: '/', headers: { Accept: 'text/html' } })).text).toContain('id="console"');
  } finally {
    launcher.signal('SIGINT');
    await launcher.ended();
    await removePlace(place, []);
    rmSync(root, { recursive: true, maxRetries: 5 });
  }
});
