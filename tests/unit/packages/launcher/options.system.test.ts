import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { type LauncherSettings, readLauncherSettings } from '#launcher/options';
import { UsageError } from '#process/cli/program';
import type { Environment } from '#process/settings';

function read(args: readonly string[], environment: Environment = {}): LauncherSettings | null {
  return readLauncherSettings(args, environment);
}

function faultsOf(args: readonly string[], environment = {}): Record<string, string> {
  try {
    read(args, environment);
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    expect(error.exitCode).toBe(64);
    return Object.fromEntries(error.faults.map(({ variable, message }) => [variable, message]));
  }
  throw new Error(`no fault found in ${args.join(' ')}`);
}

describe('npm start without options', () => {
  it('is a master on 8000 with two secondaries, kept in the checkout', () => {
    expect(read([])).toMatchObject({
      secondaries: 2,
      port: 8000,
      dataDir: resolve('data'),
      memory: false,
      mayInstall: true,
      logLevel: 'warn',
      host: '127.0.0.1',
      token: null,
    });
  });

  it('looks at the few variables that concern it', () => {
    const environment = { LOG_LEVEL: 'debug', HTTP_HOST: '0.0.0.0', API_TOKEN: 'secret' };
    expect(read([], environment)).toMatchObject({
      logLevel: 'debug',
      host: '0.0.0.0',
      token: { value: 'secret', shell: '$API_TOKEN' },
      environment,
    });
    expect(read(['--log-level', 'error'], environment)?.logLevel).toBe('error');
  });

  it('gives a shell expression that reads a token file with an apostrophe in its path', () => {
    const folder = mkdtempSync(join(tmpdir(), "rlog-o'brien-"));
    const file = join(folder, 'token');
    writeFileSync(file, 'secret\n');
    const shell = read([], { API_TOKEN_FILE: file })?.token?.shell;
    const { stdout } = spawnSync('sh', ['-c', `echo "${shell}"`], { encoding: 'utf8' });
    rmSync(folder, { recursive: true });
    expect(stdout).toBe('secret\n');
  });

  it('knows the token of the nodes that permits most, also from its file', () => {
    const folder = mkdtempSync(join(tmpdir(), 'rlog-options-'));
    const file = join(folder, 'token');
    writeFileSync(file, 'secret\n');
    const tokenOf = (environment: Environment) => read([], environment)?.token;
    expect(tokenOf({ READ_TOKEN: 'a', API_TOKEN_FILE: file })).toEqual({ value: 'secret', shell: `$(cat '${file}')` });
    expect(tokenOf({ READ_TOKEN: 'a' })).toEqual({ value: 'a', shell: '$READ_TOKEN' });
    rmSync(folder, { recursive: true });
    expect(tokenOf({ API_TOKEN_FILE: file })).toBeNull();
  });
});

describe('the options', () => {
  it('are taken, apart or with "="', () => {
    const args = [
      '--secondaries',
      '4',
      '--port=9000',
      '--data',
      'mine',
      '--memory',
      '--no-install',
      '--log-level=trace',
    ];
    expect(read(args)).toMatchObject({
      secondaries: 4,
      port: 9000,
      dataDir: resolve('mine'),
      memory: true,
      mayInstall: false,
      logLevel: 'trace',
    });
  });

  it('ask for help, whatever else is wrong', () => {
    expect(read(['--help'])).toBeNull();
    expect(read(['--bogus', '--help'])).toBeNull();
  });
});

describe('options that cannot be used', () => {
  it('are told all at once', () => {
    expect(faultsOf(['--secondaries', 'two', '--port=70000', '--log-level', 'loud', '--bogus', '-q'])).toEqual({
      '--secondaries': expect.stringContaining('whole number from 0 to 64, not "two"'),
      '--port': expect.stringContaining('from 1 to 65535'),
      '--log-level': expect.stringContaining('"loud"'),
      '--bogus': 'unknown option',
      '-q': 'unknown option',
    });
  });

  it('come after npm\'s "--"', () => {
    expect(faultsOf(['four']).four).toContain('options come after a "--"');
  });

  it.each([
    ['--data', ['--data']],
    ['--data', ['--data', '--memory']],
    ['--port', ['--port=']],
  ])('%s needs a value in %j', (name, args) => {
    expect(faultsOf(args)).toEqual({ [name]: 'needs a value' });
  });

  it('--memory takes none', () => {
    expect(faultsOf(['--memory=yes'])).toEqual({ '--memory': 'takes no value' });
  });

  it('--no-memory is not known, though memory is', () => {
    expect(faultsOf(['--no-memory'])).toEqual({ '--no-memory': 'unknown option' });
  });
});

it.each([
  ['secondary-3=1,master=5', 'names secondary-3, master; the secondaries are: secondary-1, secondary-2'],
  ['5000', 'NAME=MILLISECONDS'],
  ['secondary-1=86400001', 'at most 86400000'],
])('--delay %s is refused', (value, fault) => {
  expect(faultsOf(['--delay', value])).toEqual({ '--delay': expect.stringContaining(fault) });
});

it('the launcher shows the nodes the certificate that they show each other', () => {
  const server = { HTTP_TLS_CERT_FILE: 'server.pem', HTTP_TLS_KEY_FILE: 'server.key' };
  const peer = { HTTP_TLS_PEER_CERT_FILE: 'client.pem', HTTP_TLS_PEER_KEY_FILE: 'client.key' };
  expect(read([], server)?.certificate).toEqual({ cert: 'server.pem', key: 'server.key' });
  expect(read([], { ...server, ...peer })?.certificate).toEqual({ cert: 'client.pem', key: 'client.key' });
});

it('--delay takes a unit', () => {
  expect(readLauncherSettings(['--delay', 'secondary-2=1.5s'], {})?.delaysMs).toEqual(
    new Map([['secondary-2', 1_500]]),
  );
});

it('--port may be as high as the secondaries allow', () => {
  expect(read(['--port', '65533'])?.port).toBe(65_533);
  expect(faultsOf(['--port', '65534'])).toEqual({ '--port': 'leaves too few ports for the secondaries' });
});
