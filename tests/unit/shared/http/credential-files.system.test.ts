/** What a running node does when a token file or GRANTS_FILE is emptied, deleted or replaced. */
import { execFileSync, spawn } from 'node:child_process';
import { closeSync, mkdirSync, openSync, rmSync, writeFileSync } from 'node:fs';
import { judgeGrants } from '#cli/cluster/doctor/grants';
import { reloadFiles } from '#process/file-watch';
import { eventually } from '#tests/support/eventually';
import { TEAMS, writeGrants } from '#tests/support/grants';
import { ask } from '#tests/support/http/ask';
import { startLoneMaster } from '#tests/support/http/lone-master';

jest.mock('#master/broker/master-broker', () => jest.requireActual('#tests/support/fakes/confirming-broker'));

const onLinux = process.platform === 'linux' ? describe : describe.skip;
const VARIABLES = ['READ_TOKEN_FILE', 'APPEND_TOKEN_FILE', 'API_TOKEN_FILE', 'GRANTS_FILE'];
const TOKEN = 'audit-token';
const contentOf = (variable) => (variable === 'GRANTS_FILE' ? TEAMS : TOKEN);

const ends = [];
afterEach(async () => {
  for (const end of ends.splice(0).reverse()) await end();
});

/** Starts a master to which the file in `variable` admits `TOKEN`. A token file is its only credential. */
async function started(variable, file = writeGrants(contentOf(variable))) {
  const more = variable === 'GRANTS_FILE' ? { API_TOKEN: 'api-token' } : {};
  const { url, node, stop } = await startLoneMaster({ SECONDARIES: '', [variable]: file, ...more });
  ends.push(stop);
  const headers = { Authorization: `Bearer ${TOKEN}` };
  return {
    variable,
    file,
    url,
    health: () => node.health(),
    status: async () => (await ask(url, { path: '/messages', headers })).status,
    tail: () => fetch(`${url}/messages`, { headers: { ...headers, Accept: 'text/event-stream' } }),
  };
}

/** Waits out the grace period, by watching a file that is deleted after all earlier changes were noticed. */
async function gracePeriod() {
  const witness = await started('READ_TOKEN_FILE');
  reloadFiles();
  rmSync(witness.file);
  await eventually('the witness is revoked', async () => expect(await witness.status()).toBe(401));
}

test('only a file that stays empty or missing admits nobody, until it is filled again', async () => {
  const changed = (changes) =>
    Promise.all(
      VARIABLES.flatMap((variable) =>
        changes.map(async (change) => {
          const log = await started(variable);
          const tail = (await log.tail()).text().catch(() => 'disconnected');
          change(log.file, contentOf(variable));
          reloadFiles();
          return { ...log, tail };
        }),
      ),
    );
  const revoked = await changed([
    (file) => rmSync(file),
    (file) => writeFileSync(file, ''),
    (file) => writeFileSync(file, '\ufeff \r\n', 'utf16le'),
  ]);
  const kept = await changed([
    (file) => writeFileSync(file, '{\n"'),
    (file) => {
      rmSync(file);
      reloadFiles();
      mkdirSync(file);
    },
    (file, content) => {
      rmSync(file);
      reloadFiles();
      writeGrants(content, file);
    },
  ]);
  for (const log of revoked) expect([await log.status(), log.health().status]).toEqual([200, 'degraded']);

  await gracePeriod();
  for (const log of kept) expect(await log.status()).toBe(200);
  for (const log of revoked) {
    await eventually('it is revoked', async () => expect(await log.status()).toBe(401));
    expect(await log.tail).toBe('disconnected');
    for (const headers of [{}, { Authorization: 'Bearer ' }])
      expect((await ask(log.url, { path: '/messages', headers })).status).toBe(401);
    expect(log.health().warning).toContain(`${log.variable} is empty or missing, so it admits nobody`);
    writeFileSync(log.file, '{\n"');
    reloadFiles();
    expect(await log.status()).toBe(401);
    writeGrants(contentOf(log.variable), log.file);
    reloadFiles();
    expect([await log.status(), log.health().status]).toEqual([200, 'ok']);
  }
});

test.each(VARIABLES)('the doctor fails while %s is invalid', async (variable) => {
  const log = await started(variable);
  writeGrants('{\n"', log.file);
  reloadFiles();
  const says = expect.stringContaining(`a cannot reload ${variable}`);
  expect(judgeGrants([{ name: 'a', health: log.health() }])).toEqual([{ check: 'grants', result: 'fault', says }]);
});

onLinux('on Linux', () => {
  /** Returns a path that stays with the file's inode, as the path of a file that is mounted alone does. */
  function pinned(file) {
    const descriptor = openSync(file, 'r');
    ends.push(() => closeSync(descriptor));
    return `/proc/self/fd/${descriptor}`;
  }

  test('a replaced file that is mounted alone is reported, a here-document and a pipe are not, and all keep their value', async () => {
    const [mounted, once] = [[], []];
    for (const variable of VARIABLES) {
      const content = contentOf(variable);
      const [onHost, document, source] = [writeGrants(content), writeGrants(content), writeGrants(content)];
      mounted.push(await started(variable, pinned(onHost)));
      writeGrants('another', onHost);

      const unlinked = pinned(document);
      rmSync(document);
      once.push(await started(variable, unlinked));

      const pipe = `${source}.pipe`;
      execFileSync('mkfifo', [pipe]);
      spawn('cp', [source, pipe]);
      once.push(await started(variable, pipe));
      rmSync(pipe);
    }

    await gracePeriod();
    for (const log of once) expect([await log.status(), log.health().status]).toEqual([200, 'ok']);
    for (const { variable, status, health } of mounted) {
      const says = expect.stringMatching(new RegExp(`${variable} was replaced.*[Rr]estart`));
      expect([await status(), health()]).toMatchObject([200, { status: 'degraded', warning: says }]);
      expect(judgeGrants([{ name: 'a', health: health() }])).toEqual([{ check: 'grants', result: 'fault', says }]);
    }
  });
});
