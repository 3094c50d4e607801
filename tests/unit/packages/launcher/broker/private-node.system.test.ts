import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import {
  cleanEnvironment,
  findServer,
  nodeEnvironment,
  renderConf,
  tryPrivateNode,
} from '#launcher/broker/private-node';
import { imitateHomebrew } from '#tests/support/homebrew';

const environment = (epmd = 21_004) =>
  nodeEnvironment('/d', 'rlog@localhost', { amqp: 21_001, management: 21_002, distribution: 21_003, epmd });

describe('a private node', () => {
  it('takes nothing from the system: no default port, no file outside the data folder', () => {
    const env = environment();
    expect(env).toMatchObject({
      RABBITMQ_DIST_PORT: '21003',
      ERL_EPMD_PORT: '21004',
      RABBITMQ_CONF_ENV_FILE: '/dev/null',
    });
    const others = ['RABBITMQ_NODENAME', 'RABBITMQ_DIST_PORT', 'RABBITMQ_CONF_ENV_FILE'];
    others.push('RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS');
    const files = Object.entries(env).filter(([name]) => /^(RABBITMQ_|HOME$)/.test(name) && !others.includes(name));
    expect(files.length).toBeGreaterThan(9);
    for (const [, file] of files) expect(file).toMatch(/^\/d\//);
  });

  it('drops what the environment says about another RabbitMQ, and keeps the rest', () => {
    const env = { PATH: '/bin', RABBITMQ_SERVER_START_ARGS: '-x', ERL_FLAGS: '-y', AMQP_URL: 'amqp://x' };
    expect(cleanEnvironment(env)).toEqual({ PATH: '/bin', AMQP_URL: 'amqp://x' });
  });

  it('does not inherit the locale, under which it would not boot below a folder with Cyrillic letters', () => {
    expect(cleanEnvironment({ LANG: 'uk_UA.UTF-8', LC_ALL: 'C.UTF-8', LANGUAGE: 'uk' })).toEqual({});
  });

  it('listens on loopback only, and on no default port', () => {
    const text = renderConf({ amqp: 21_001, management: 21_002 });
    expect(text).toContain('listeners.tcp.local = 127.0.0.1:21001\n');
    expect(text).toContain('management.tcp.ip = 127.0.0.1\n');
    expect(text).toContain('management.tcp.port = 21002\n');
    expect(text).not.toMatch(/= .*\b1?5672\b/);
  });

  it('has the settings that every RabbitMQ of this project has, each key once', () => {
    const text = renderConf({ amqp: 1, management: 2 });
    expect(text).toContain('raft.wal_max_size_bytes = 67108864\n');
    const keys = text.split('\n').flatMap((line) => /^[a-z_.]+(?= = )/.exec(line) ?? []);
    expect(new Set(keys).size).toBe(keys.length);
  });
});

describe('an installed server', () => {
  let folder: string;
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'rlog-servers-'));
    for (const place of ['own', 'system']) {
      mkdirSync(join(folder, place));
      for (const name of ['rabbitmq-server', 'epmd']) writeFileSync(join(folder, place, name), '');
    }
  });
  afterEach(() => rmSync(folder, { recursive: true }));

  const systemScript = () => join(folder, 'system', 'rabbitmq-server');

  it('that the PATH names goes before the one of the system', () => {
    const own = join(folder, 'own');
    const found = { script: join(own, 'rabbitmq-server'), epmd: join(own, 'epmd') };
    expect(findServer({ PATH: own }, systemScript())).toEqual(found);
  });

  it('of Homebrew is found with the Erlang that only its wrapper names', () => {
    const real = { script: systemScript(), epmd: join(folder, 'system', 'epmd') };
    const { sbin, epmd } = imitateHomebrew(join(folder, 'home brew'), real);
    expect(findServer({ PATH: sbin }, systemScript())).toEqual({ script: join(sbin, 'rabbitmq-server'), epmd });
  });

  it('that fails on existing data gets advice on resetting it', async () => {
    const options = { name: 'old', dataDir: join(folder, 'my data'), env: process.env, log: () => undefined };
    const start = () => tryPrivateNode(options, { script: 'false', epmd: 'true' }).catch(String);
    expect(await start()).not.toContain('rm -rf');
    expect(await start()).toContain(`rm -rf '${folder}/my data/mnesia'`);
  });

  it('of the system is started by its own script, not by the wrapper', () => {
    expect(findServer({ PATH: '' }, systemScript())).toMatchObject({ script: systemScript() });
  });
});

describe('the data of a server that does not come up', () => {
  let dataDir: string;
  beforeEach(() => {
    dataDir = mkdtempSync(join(tmpdir(), 'rlog-first-start-'));
  });
  afterEach(() => rmSync(dataDir, { recursive: true }));

  /**
   * Runs a server that leaves a file with this name in its data, and exits. Returns the error and the files.
   */
  async function failWith(name: string) {
    const script = join(dataDir, 'server');
    writeFileSync(script, `#!/bin/sh\nmkdir -p "$RABBITMQ_MNESIA_BASE" && touch "$RABBITMQ_MNESIA_BASE/${name}"\n`, {
      mode: 0o755,
    });
    const options = { name: 'first', dataDir, env: process.env, log: () => undefined };
    const error = await tryPrivateNode(options, { script, epmd: 'true' }).catch(String);
    return { blamesVersion: error.includes('version of RabbitMQ'), files: readdirSync(join(dataDir, 'mnesia')) };
  }

  it('is deleted if no start has ever completed', async () => {
    await failWith('first');
    expect(await failWith('second')).toEqual({ blamesVersion: false, files: ['second'] });
  });

  it('is kept if it was there before, however many starts fail', async () => {
    mkdirSync(join(dataDir, 'mnesia', 'queued'), { recursive: true });
    await failWith('first');
    expect(await failWith('second')).toEqual({ blamesVersion: true, files: ['first', 'queued', 'second'] });
  });
});
