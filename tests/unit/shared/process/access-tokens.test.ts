import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { accessTokens, TOKEN_RELATIONS, tokenFields } from '#process/access-tokens';
import { ConfigError, type Environment, readSettings } from '#process/settings';

const folder = mkdtempSync(join(tmpdir(), 'rlog-tokens-'));
afterAll(() => rmSync(folder, { recursive: true }));

function fileWith(text: string): string {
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
