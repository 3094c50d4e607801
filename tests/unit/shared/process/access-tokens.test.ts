import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { BrokerAddresses } from '#amqp/addresses';
import { masterValues, readMasterSettings } from '#master/config';
import { accessTokens, TOKEN_RELATIONS, tokenFields } from '#process/access-tokens';
import { shownSettings } from '#process/config/shown';
import { ConfigError, type Environment, readSettings } from '#process/settings';

const folder = mkdtempSync(join(tmpdir(), 'rlog-tokens-'));
afterAll(() => rmSync(folder, { recursive: true }));

function fileWith(text: string | Buffer): string {
  const path = join(folder, 'token');
  writeFileSync(path, text);
  return path;
}

const read = (environment: Environment) => accessTokens(readSettings(environment, tokenFields(), TOKEN_RELATIONS));

function faultsOf(environment: Environment): readonly string[] {
  try {
    read(environment);
    return [];
  } catch (error) {
    if (error instanceof ConfigError) return error.faults.map(({ variable, message }) => `${variable} ${message}`);
    throw error;
  }
}

describe.each([`$\{SECRET}`, `x-$\{SECRET:-}`, '$SECRET', '$(SECRET)', '{{ .SECRET }}', '%SECRET%', ' <SECRET>\n'])(
  'the unfilled variable %j',
  (text) => {
    it.each(['READ_TOKEN', 'APPEND_TOKEN', 'API_TOKEN'])('is refused in %s and in its file, unquoted', (variable) => {
      const faults = [...faultsOf({ [variable]: text }), ...faultsOf({ [`${variable}_FILE`]: fileWith(text) })];
      expect(faults).toEqual([
        expect.stringMatching(`^${variable} looks like an unfilled variable`),
        expect.stringMatching(`^${variable}_FILE .* looks like an unfilled variable`),
      ]);
      expect(faults.join()).not.toContain('SECRET');
    });

    it('is refused in a grant', () => {
      const GRANTS_FILE = fileWith(JSON.stringify({ audit: { tokens: ['good', text], read: [''] } }, null, 1));
      expect(faultsOf({ API_TOKEN: 'api', GRANTS_FILE })).toEqual([
        expect.stringMatching(/^GRANTS_FILE line 5: grant "audit": a token looks like an unfilled variable/),
      ]);
    });
  },
);

// `docker run --env-file` keeps the quotes around a value.
test.each(['"$SECRET"', "'$SECRET'", '"%SECRET%"', '"<SECRET>"'])('the quoted variable %s is refused', (API_TOKEN) => {
  expect(faultsOf({ API_TOKEN })).toEqual([expect.stringMatching(/^API_TOKEN looks like an unfilled variable/)]);
});

test.each(['pa$$word', '$2b$10$abcDEF', 'a<b>c', '100%', '{"a":1}'])('%s is a token', (API_TOKEN) => {
  expect(read({ API_TOKEN })).toEqual([{ right: 'operate', token: API_TOKEN, file: null }]);
});

describe('tokens', () => {
  it('are one for each right, in a variable or in a file', () => {
    const file = fileWith('  appends\r\n');
    expect(read({ READ_TOKEN: 'reads', APPEND_TOKEN_FILE: file, API_TOKEN: 'does all' })).toEqual([
      { right: 'read', token: 'reads', file: null },
      { right: 'append', token: 'appends', file },
      { right: 'operate', token: 'does all', file: null },
    ]);
    expect(read({})).toEqual([]);
  });

  it.each(['', ' \n', 'geheimß', 'se\ncret'])(
    'stop the process where their file holds %j, without showing it',
    (text) => {
      const [fault, ...others] = faultsOf({ READ_TOKEN_FILE: fileWith(text) });
      expect(others).toEqual([]);
      expect(fault).toMatch(/^READ_TOKEN_FILE must name a file with a token: /);
      expect(fault).not.toMatch(/geheim|cret/);
    },
  );

  it('stop the process where there is no such file', () => {
    const file = join(folder, 'none');
    const fault = `API_TOKEN_FILE must name a file with a token: ${file}: there is no such file or folder`;
    expect(faultsOf({ API_TOKEN_FILE: file })).toEqual([fault]);
  });

  it('stand in one place', () => {
    const faults = faultsOf({ API_TOKEN: 'a', API_TOKEN_FILE: fileWith('a') });
    expect(faults).toEqual(['API_TOKEN_FILE must not be set together with API_TOKEN: keep one']);
  });
});

const utf16 = (text: string) => Buffer.from(text, 'utf16le');

test('a token file is read in the encoding that its byte order mark selects', () => {
  const text = '\ufeffsecret\r\n';
  for (const bytes of [Buffer.from(text), utf16(text), utf16(text).swap16()])
    expect(read({ API_TOKEN_FILE: fileWith(bytes) })).toMatchObject([{ token: 'secret' }]);
});

test.each([
  ['has a NUL', utf16('secret')],
  ['has a NUL', utf16('secret').swap16()],
  ['is not valid UTF-8', Buffer.from('secr\xe9t', 'latin1')],
  ['is not valid UTF-16LE', utf16('\ufeffsecret').subarray(0, -1)],
])('a token file that %s is refused', (cause, bytes) => {
  expect(faultsOf({ API_TOKEN_FILE: fileWith(bytes) })).toEqual([expect.stringContaining(cause)]);
});

test.each(['API_TOKEN_FILE', 'AMQP_URL_FILE'])('--print-config shows the path of %s, not the secret', (variable) => {
  const file = fileWith('amqp://user:secret@broker');
  const shown = shownSettings(masterValues({ [variable]: file }));
  expect(JSON.parse(shown)[variable]).toBe(file);
  expect(shown).not.toContain('secret');
});

test('broker URLs follow their file, and an unusable file is reported once', () => {
  const { urls, urlsFile } = readMasterSettings({
    AMQP_URL_FILE: fileWith('amqp://u:old@a\r\namqp://u:old@b\r\n'),
  }).broker;
  const brokers = new BrokerAddresses(urls, urlsFile);
  brokers.turn();
  expect(brokers.current).toBe('amqp://u:old@b');
  const trace = jest.fn();
  for (const text of ['amqp://u:new@a', '', '']) {
    fileWith(text);
    brokers.reload(trace);
    expect(brokers.current).toBe('amqp://u:new@a');
  }
  expect(trace).toHaveBeenCalledTimes(1);
});
