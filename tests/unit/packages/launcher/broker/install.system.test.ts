import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { cachedCommandFolders, createCache } from '#launcher/broker/download/cache';
import { installServer } from '#launcher/broker/install';

let folder: string;
let env: Record<string, string>;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'rlog-install-'));
  env = { PATH: folder, HOME: join(folder, 'home'), TMPDIR: join(folder, 'tmp') };
});
afterEach(() => rmSync(folder, { recursive: true }));

const program = (name: string, body: string) =>
  writeFileSync(join(folder, name), `#!/bin/sh\nPATH='${process.env.PATH}'\n${body}\n`, { mode: 0o755 });

/** A conda that creates an environment with this script as its `erl`. */
function conda(erl = 'exit 0') {
  program('erl', erl);
  program('conda', `echo create >>${folder}/calls; mkdir -p "$4/bin"; cp ${folder}/erl "$4/bin"`);
}

/** Ignores a RabbitMQ that this machine has installed. */
function findCached() {
  const script = cachedCommandFolders(env).find(existsSync);
  return script === undefined ? { missing: 'not installed' } : { script, epmd: script };
}

const install = (more = {}) => installServer({ env, log: () => undefined, ...more }, findCached);

describe('downloading RabbitMQ', () => {
  it('happens once for concurrent and later starts', async () => {
    conda();
    expect(await Promise.all([install(), install(), install()])).toEqual([undefined, undefined, undefined]);
    expect(await install()).toBeUndefined();
    expect(readFileSync(join(folder, 'calls'), 'utf8')).toBe('create\n');
  });

  it('publishes no Erlang that cannot run, and reports why', async () => {
    conda('echo libtinfo.so.6: not found >&2; exit 127');
    expect(await install()).toBe('conda failed: libtinfo.so.6: not found');
    expect(readdirSync(createCache(env))).toEqual([]);
  });

  it('leaves nothing behind when interrupted', async () => {
    program('conda', 'exec tail -f /dev/null');
    const interruption = new AbortController();
    const log = () => setImmediate(() => interruption.abort(new Error('Ctrl-C')));
    await expect(install({ log, signal: interruption.signal })).rejects.toThrow('Ctrl-C');
    expect(readdirSync(createCache(env))).toEqual([]);
  });

  it('deletes what a killed download has left', async () => {
    conda();
    const left = join(createCache(env), 'server-killed');
    mkdirSync(left);
    expect(await install()).toBeUndefined();
    expect(existsSync(left)).toBe(false);
  });

  it('replaces the link to a download that was deleted', async () => {
    conda();
    symlinkSync(join(folder, 'deleted'), join(createCache(env), 'current'));
    expect(await install()).toBeUndefined();
    expect(findCached()).toHaveProperty('script');
  });

  it('keeps the link through which a running broker reaches its data', async () => {
    conda();
    const link = join(createCache(env), 'data-0123456789abcdef');
    symlinkSync(folder, link);
    expect(await install()).toBeUndefined();
    expect(existsSync(link)).toBe(true);
  });

  it('names the network error of apt, and falls back to conda', async () => {
    program('dpkg', '');
    program('apt-get', 'if [ $3 = update ]; then echo offline; else echo no package; fi >&2; exit 100');
    expect(await install()).toBe('apt-get failed: no package\n  offline');
    conda();
    expect(await install()).toBeUndefined();
  });

  it('asks apt for all of Erlang and for the libraries that the system lacks', async () => {
    const selections = 'libc6:amd64 install libssl3:i386 install libtinfo6:amd64 deinstall erlang-base install';
    program('dpkg', `if [ $1 = --get-selections ]; then printf '%s\\t%s\\n' ${selections}; else echo amd64; fi`);
    const plan = "printf 'Inst %s (1)\\n' libc6 libssl3 libtinfo6 cron erlang-base rabbitmq-server";
    program('apt-get', `shift 2; if [ $1 = download ]; then echo "$@" >&2; exit 1; fi; ${plan}`);
    expect(await install()).toBe('apt-get failed: download libssl3 libtinfo6 erlang-base rabbitmq-server');
  });

  it('names the package managers that it needs', async () => {
    expect(await install()).toBe('needs apt-get, micromamba, mamba or conda');
  });
});

describe('the cache', () => {
  it('is in XDG_CACHE_HOME, else in the home folder', () => {
    expect(createCache({ ...env, XDG_CACHE_HOME: `${folder}/x` })).toContain(`${folder}/x/replicated-log/rabbitmq-`);
    expect(createCache(env)).toContain(`${env.HOME}/.cache/replicated-log/rabbitmq-`);
  });

  it.each(['Jo Doe', 'Олена', 'a-file'])('is in the temporary folder when the home is %s', (home) => {
    writeFileSync(join(folder, 'a-file'), '');
    expect(createCache({ ...env, HOME: join(folder, home) })).toContain(`${env.TMPDIR}/rabbitmq-`);
  });

  it('is not used when other users can write to it', () => {
    chmodSync(createCache(env), 0o777);
    chmodSync(createCache(env), 0o777);
    expect(cachedCommandFolders(env)).toEqual([]);
    expect(() => createCache(env)).toThrow('XDG_CACHE_HOME');
  });
});
