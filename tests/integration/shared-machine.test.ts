/** Several users run `npm start` on one machine or one broker, and each keeps a separate log. */

import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { greet } from '#launcher/broker/given-broker';
import { provideBroker } from '#launcher/broker/provide';
import { beyondCi } from '#tests/support/ci-sample';
import { HttpNode } from '#tests/support/http/http-node';
import { brokerUrl, onCluster } from '#tests/support/real/cluster';
import { makePlace, NpmStart, type Place, removePlace } from '#tests/support/real/npm-start';

const started: { place: Place; launcher: NpmStart }[] = [];

function start(place: Place, env = {}, options = []): NpmStart {
  const launcher = new NpmStart(place, options, { env });
  started.push({ place, launcher });
  return launcher;
}

afterEach(async () => {
  for (const { launcher } of started) launcher.signal('SIGINT');
  // Two launchers may have shared one location.
  await Promise.all(started.map(({ launcher }) => launcher.ended()));
  for (const { place, launcher } of started.splice(0)) await removePlace(place, [launcher]);
});

const nodeAt = ({ port }: Place, offset: number) => new HttpNode('', `http://127.0.0.1:${port + offset}`);

async function expectSeparateLogs(places: readonly Place[]): Promise<void> {
  for (const place of places) expect((await nodeAt(place, 0).post({ message: place.dataDir, w: 3 })).status).toBe(201);
  for (const place of places)
    for (const offset of [0, 1, 2])
      expect(await nodeAt(place, offset).entries()).toMatchObject([{ message: place.dataDir }]);
}

async function expectRefused(place: Place, launcher: NpmStart): Promise<void> {
  expect(await launcher.ended()).toBe(69);
  expect(launcher.output).toMatch(/is in use on the broker.*Set LOG_NAME/s);
  expect(existsSync(join(place.dataDir, 'master'))).toBe(false);
}

beyondCi()('two launchers that start together get a broker each, with the documented login', async () => {
  const places = [await makePlace(), await makePlace()];
  const launchers = places.map((place) => start(place, { LOG_NAME: 'rlog' }));
  await Promise.all(launchers.map((launcher) => launcher.isUp()));
  await expectSeparateLogs(places);
  const uis = new Set(launchers.map(({ output }) => /RabbitMQ UI +(\S+) +log in as rlog \/ rlog/.exec(output)?.[1]));
  expect(uis.size).toBe(2);
  const headers = { authorization: `Basic ${btoa('rlog:rlog')}` };
  for (const ui of uis) expect((await fetch(`${ui}/api/users`, { headers })).status).toBe(200);
});

beyondCi()(
  'a broker that has taken the port of a crashed one refuses its nodes, and is not mistaken for it',
  async () => {
    const options = { name: 'rlog', env: process.env, log: () => undefined };
    const brokers = [await provideBroker(options)];
    try {
      const [crashed] = brokers;
      await crashed.kill();
      brokers.push(await provideBroker({ ...options, ports: { amqp: Number(new URL(crashed.amqpUrl).port) } }));
      await expect(greet(crashed.amqpUrl)).resolves.toMatch(/^RabbitMQ/);
      await expect(greet(crashed.privateUrl)).rejects.toThrow(/ACCESS.REFUSED/);
      await expect(crashed.start()).rejects.toMatchObject({ code: 'port-taken' });
    } finally {
      await Promise.all(brokers.map((broker) => broker.stop()));
    }
  },
);

beyondCi()(
  'of two launchers with one AMQP_URL, one exits and names LOG_NAME, and starts under another name',
  async () => {
    const places = [await makePlace(), await makePlace()];
    const launchers = places.map((place) => start(place, { AMQP_URL: brokerUrl(), LOG_NAME: places[0].logName }));
    const loser = await Promise.race(launchers.map((launcher, at) => launcher.ended().then(() => at)));
    await expectRefused(places[loser], launchers[loser]);
    await start(places[loser], { AMQP_URL: brokerUrl(), LOG_NAME: places[1].logName }).isUp();
    await launchers[1 - loser].isUp();
    await expectSeparateLogs(places);
  },
);

it(
  'a launcher refuses a log of which any node runs without a launcher',
  onCluster({}, async (cluster) => {
    await cluster.start(['secondary-2']);
    const place = { ...(await makePlace()), logName: cluster.log };
    await expectRefused(place, start(place, { AMQP_URL: brokerUrl() }));
    await cluster.master.stop();
    await expectRefused(place, start(place, { AMQP_URL: brokerUrl() }));
  }),
);

it(
  'a launcher refuses a log whose master holds the lock under a fallback name',
  onCluster({}, (cluster) =>
    cluster.onBroker(async (channel) => {
      await channel.assertQueue(`${cluster.topology.repliesQueue}.2`, { exclusive: true, durable: false });
      const place = { ...(await makePlace()), logName: cluster.log };
      await expectRefused(place, start(place, { AMQP_URL: brokerUrl() }));
    }),
  ),
);

it(
  'a launcher does not mistake a node of another log on its port for its own',
  onCluster({ secondaries: [] }, async (cluster) => {
    const place = await makePlace();
    // Holds the launcher's master back until the other one is ready.
    const gate = join(place.dataDir, 'gate');
    const wait = `import fs from 'node:fs'; while (process.env.NODE_ID && !fs.existsSync(${JSON.stringify(gate)})) await new Promise((go) => setTimeout(go, 20));`;
    const env = { AMQP_URL: brokerUrl(), NODE_OPTIONS: `--import data:text/javascript,${encodeURIComponent(wait)}` };
    const launcher = start(place, env, ['--secondaries', '0']);
    await launcher.says('starting master');
    await cluster.ready(await cluster.startMaster({ HTTP_PORT: `${place.port}` }));
    writeFileSync(gate, '');
    await launcher.says('ended: exit code 69');
    expect(launcher.output).not.toContain('Try it');
    expect(await launcher.ended()).toBe(69);
    expect(existsSync(join(place.dataDir, 'log-id'))).toBe(false);
  }),
);
