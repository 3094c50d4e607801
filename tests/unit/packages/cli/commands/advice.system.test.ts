/** Each test provokes an error of `rlog`, does what the error advises, and checks the result. */
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { RlogClient } from '#client/client';
import { RecordSource } from '#tests/contract/log-records';
import { all, messagesOf } from '#tests/support/client/target';
import { startLoneMaster, trimmableStore } from '#tests/support/http/lone-master';
import { TwoNodes } from '#tests/support/http/two-nodes';
import { needing } from '#tests/support/requirements';
import { runRlog } from '#tests/support/run-rlog';
import { CrashingFileSystem } from '#tests/unit/shared/storage/disk/crashing-file-system';
import { repaired } from '#tests/unit/shared/storage/disk/repair/damaged-store';

jest.mock('#master/broker/master-broker', () => jest.requireActual('#tests/support/fakes/confirming-broker'));

const stops = [];
let folder: string;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'rlog-advice-'));
});
afterEach(async () => {
  for (const stop of stops.splice(0)) await stop();
  rmSync(folder, { recursive: true });
});

/** A word of a command that begins with `./` names a file in the test's folder. */
const run = (command, world = {}) => runRlog(command.replaceAll(' ./', ` ${folder}/`).split(' '), world);

async function startLog(env = {}, opening = trimmableStore()) {
  const { url, store, stop } = await startLoneMaster({ SECONDARIES: '', ...env }, { store: await opening });
  stops.push(stop);
  const log = new RlogClient({ urls: [url], ...(env.API_TOKEN && { token: env.API_TOKEN }) });
  return {
    url,
    store,
    log,
    rlog: (command, world = {}) => run(command, { environment: { RLOG_URL: url }, ...world }),
    messages: async () => messagesOf(await all(log.read())),
    async fill(...messages) {
      for (const message of messages) await log.append(message, { stream: 's', type: 't', w: 'majority' });
    },
  };
}

/** Expects a failure whose text matches `advice`, and returns the first group of the match. */
function adviceIn({ code, complaints }, advice) {
  expect([code > 0, complaints]).toEqual([true, expect.stringMatching(advice)]);
  return advice.exec(complaints)[1];
}

const printed = (out) => ({ code: 0, out: expect.stringMatching(out) });

describe('the advice on arguments', () => {
  it('appends a message that begins with a dash, although options follow it', async () => {
    const { rlog, log } = await startLog();
    adviceIn(await rlog('append -100 --stream s'), /move it to the end and put -- before it/);
    expect(await rlog('append --stream s -- -100')).toMatchObject({ code: 0 });
    expect(await log.get(1)).toMatchObject({ message: '-100', stream: 's' });
  });

  it('stores U+FFFD from standard input or an import', async () => {
    const { rlog, messages } = await startLog();
    adviceIn(await rlog('append caf\ufffd'), /to store U\+FFFD itself, use standard input or rlog import/);
    await rlog('append', { input: ['caf\ufffd'] });
    await rlog('import', { input: ['{"id":"a","message":"caf\ufffd"}'] });
    expect(await messages()).toEqual(['caf\ufffd', 'caf\ufffd']);
  });

  it('runs a benchmark without a terminal', async () => {
    const { rlog, log } = await startLog();
    const command = 'bench --clients 1 --seconds 0.05';
    const option = adviceIn(await rlog(command), /to run unattended, add (\S+)/);
    expect(await rlog(`${command} ${option}`)).toMatchObject({ code: 0 });
    expect((await log.health()).head).toBeGreaterThan(0);
  });
});

describe('the advice on tokens and contexts', () => {
  it('names the ways to give a token, and the one that --context ignores', async () => {
    const { url, fill } = await startLog({ API_TOKEN: 'api-token' });
    await fill('a');
    writeFileSync(join(folder, 'token'), 'api-token\n');
    const list = (options, variables = {}) => run(`list${options}`, { environment: { HOME: folder, ...variables } });
    await run(`context add prod --url ${url}`, { environment: { HOME: folder } });
    await run('context use prod', { environment: { HOME: folder } });
    for (const target of [` --url ${url}`, '', ' --context prod']) {
      adviceIn(await list(target), /add --token or --token-file, or set RLOG_TOKEN unless you use --context/);
      for (const option of ['--token api-token', '--token-file ./token'])
        expect(await list(`${target} ${option}`)).toMatchObject(printed(/^1\ta\t/));
      const { code } = await list(target, { RLOG_TOKEN: 'api-token' });
      expect(code).toBe(target.includes('--context') ? 1 : 0);
    }
  });

  it.each(['HOME', 'XDG_CONFIG_HOME'])('saves a context once %s is set', async (variable) => {
    const command = 'context add prod --url http://log.invalid';
    adviceIn(await run(command), /set HOME or XDG_CONFIG_HOME/);
    const world = { environment: { [variable]: folder } };
    await run(command, world);
    expect(await run('context', world)).toMatchObject(printed(/prod/));
  });

  it.each([
    ['fixed', (file) => writeFileSync(file, '{"current":null,"contexts":{}}')],
    ['deleted', (file) => rmSync(file)],
  ])('lists contexts once their damaged file is %s', async (_, mend) => {
    const world = { environment: { XDG_CONFIG_HOME: folder } };
    mkdirSync(join(folder, 'rlog'));
    writeFileSync(join(folder, 'rlog', 'contexts.json'), '{');
    mend(adviceIn(await run('context', world), /the contexts in (\S+) cannot be read .*fix or delete the file/));
    expect(await run('context', world)).toMatchObject({ code: 0 });
  });
});

describe('the advice for a read of a trimmed stream', () => {
  it.each([
    ['list', ''],
    ['list', ' --from 1'],
    ['list', ' --from-version 1'],
    ['list', ' --from-time 1h'],
    ['list --type t', ''],
    ['list --reverse', ''],
    ['list --reverse --type t', ''],
    ['tail', ' --from 1'],
    ['export', ' --from-version 1'],
  ])('prints all retained entries after %s%s', async (command, start) => {
    const { rlog, fill } = await startLog();
    await fill('gone', 'b', 'c');
    await rlog('trim 2 --yes');
    const refused = await rlog(`${command} --stream s --json${start}`);
    const option = adviceIn(refused, /use (--from-version oldest) as the only start, without --reverse/);
    const { code, out } = await rlog(`${command.replace(' --reverse', '')} --stream s --json ${option}`);
    expect([code, out.match(/(?<="message":")\w+/g)]).toEqual([0, ['b', 'c']]);
  });
});

describe('the advice for an append whose outcome is unknown', () => {
  /** Runs an append that times out because the disk stalls, and resolves once its entries are committed. */
  async function timedOut({ store, url, log }, command, world = {}) {
    const append = store.append.bind(store);
    const stall = new AbortController();
    const resumed = once(stall.signal, 'abort');
    jest.spyOn(store, 'append').mockImplementationOnce((records) => resumed.then(() => append(records)));
    const ran = await run(`${command} --timeout 0 --url ${url}`, world);
    stall.abort();
    await log.waitFor(1, { w: 'majority' });
    expect(ran.code).toBe(3);
    return ran;
  }

  it.each(['', ' --expect 0', ' --stream s --expect-version 0'])('stores one message once, with "%s"', async (more) => {
    const started = await startLog();
    const { rlog, messages } = started;
    const id = adviceIn(await timedOut(started, `append a${more}`), /To retry safely: --id (\S+)/);
    expect(await rlog(`append a --id ${id}${more}`)).toMatchObject({ code: 0 });
    expect(await messages()).toEqual(['a']);
  });

  it.each(['', ' --json', ' --stream s'])(
    'shows the lines of --bulk%s, which has no id to retry with',
    async (more) => {
      const refused = await timedOut(await startLog(), `append --bulk${more}`, { input: ['a', 'b'] });
      const command = adviceIn(
        refused,
        /would append the lines again.* commits again, then check: rlog (tail [^"\n]*)/,
      );
      expect(await run(command)).toMatchObject(printed(/^1\ta.*\n2\tb.*\n$/));
    },
  );

  it.each(['--expect 0', '--stream s --expect-version 0'])('is not needed for --bulk %s', async (condition) => {
    const started = await startLog();
    const refused = await timedOut(started, `append --bulk ${condition}`, { input: ['a', 'b'] });
    expect(refused).toMatchObject({ code: 3, complaints: expect.not.stringContaining('append the lines again') });
    expect(await started.rlog(`append --bulk ${condition}`, { input: ['a', 'b'] })).toMatchObject({ code: 1 });
    expect(await started.messages()).toEqual(['a', 'b']);
  });

  it('shows the lines that were stored from standard input', async () => {
    const refused = await timedOut(await startLog(), 'append --stream s', { input: ['a'] });
    const command = adviceIn(refused, /wait until the log commits again, then check: rlog (tail .*)/);
    expect(await run(command)).toMatchObject(printed(/^1\ta\ts\t.*\n$/));
  });
});

describe('the advice on files', () => {
  const seqIn = async (path) => JSON.parse((await run(`verify ${path} --json`)).out).seq;

  it.each(['backup', 'export'])('lets rlog %s write beside an existing file, or replace it', async (command) => {
    const { rlog, fill } = await startLog();
    await fill('a');
    const contentOf = (name) => readFileSync(join(folder, name), 'utf8');
    writeFileSync(join(folder, 'taken'), 'mine');
    const option = adviceIn(await rlog(`${command} ./taken`), /name another file, or replace it with (\S+)/);
    await rlog(`${command} ./other`);
    expect([contentOf('taken'), contentOf('other')]).toEqual(['mine', expect.stringContaining('"message":"a"')]);
    await rlog(`${command} ./taken ${option}`);
    expect(contentOf('taken')).toContain('"message":"a"');
  });

  needing('a loop device')('lets rlog export write to a block device with the advised option', async () => {
    const { rlog, fill } = await startLog();
    await fill('a');
    const image = join(folder, 'image');
    writeFileSync(image, Buffer.alloc(65_536));
    const device = execFileSync('losetup', ['--find', '--show', image], { encoding: 'utf8' }).trim();
    stops.push(() => execFileSync('losetup', ['--detach', device]));
    const option = adviceIn(await rlog(`export ${device}`), /is a block device: to write to it, add (\S+)/);
    expect(readFileSync(image).some(Boolean)).toBe(false);
    expect(await rlog(`export ${device} ${option}`)).toMatchObject({ code: 0 });
    expect(JSON.parse(readFileSync(image, 'utf8').split('\n')[0])).toMatchObject({ seq: 1, message: 'a' });
  });

  it('exports the entries of a master that has lost the index that a backup needs', async () => {
    const files = CrashingFileSystem.empty();
    const before = await startLog({}, repaired(files));
    await before.fill('a', 'b', 'c');
    await before.rlog('trim 3 --purge --yes');
    await stops.pop()();
    await before.store.close();
    await files.remove(files.paths().find((path) => /streams.*\.ids$/.test(path)));
    const { rlog } = await startLog({}, repaired(files));
    const command = adviceIn(await rlog('backup ./full'), /rlog (\w+) still copies the entries/);
    expect(await rlog(`${command} ./copy`)).toMatchObject({ code: 0 });
    expect(JSON.parse(readFileSync(join(folder, 'copy'), 'utf8'))).toMatchObject({ seq: 3, message: 'c' });
  });

  it('gives an increment its own file, and restores it after the backup that it needs', async () => {
    const { rlog, fill } = await startLog();
    await fill('a');
    adviceIn(await rlog('backup -', { isTerminal: true }), /or name a file/);
    await rlog('backup ./full', { isTerminal: true });
    await fill('b');
    adviceIn(await rlog('backup ./full --since ./full --overwrite'), /name another file/);
    await rlog('backup ./later --since ./full --overwrite');
    adviceIn(await run('restore ./later --data ./data'), /name the backups before it, too/);
    await run('restore ./full ./later --data ./data');
    expect(await seqIn('./data')).toBe(2);
  });

  it('takes a full backup if the log was trimmed beyond the base of an increment', async () => {
    const { rlog, fill } = await startLog();
    await fill('a');
    await rlog('backup ./full');
    await fill('b', 'c');
    await rlog('trim 3 --purge --yes');
    adviceIn(await rlog('backup ./later --since ./full'), /ask for a backup without "since"/);
    expect(await rlog('backup ./later')).toMatchObject({ code: 0 });
    expect(await seqIn('./later')).toBe(3);
  });

  it('restores into another folder, or into the same one once it is empty', async () => {
    const { rlog, fill } = await startLog();
    await fill('a');
    await rlog('backup ./full');
    mkdirSync(join(folder, 'data', 'old'), { recursive: true });
    const name = adviceIn(
      await run('restore ./full --data ./data'),
      /\((\S+) …\): move its contents away, or name another/,
    );
    await run('restore ./full --data ./other');
    renameSync(join(folder, 'data', name), join(folder, 'away'));
    await run('restore ./full --data ./data');
    expect([await seqIn('./other'), await seqIn('./data')]).toEqual([1, 1]);
  });

  it('restores a purged state from an earlier backup', async () => {
    const { rlog, fill } = await startLog();
    await fill('a', 'b', 'c');
    await rlog('backup ./early');
    await rlog('trim 3 --purge --yes');
    await rlog('backup ./late');
    adviceIn(await run('restore ./late --data ./data --until 1'), /Use an earlier backup/);
    await run('restore ./early --data ./data --until 1');
    expect(await seqIn('./data')).toBe(1);
  });

  it.each([
    [/Use jq -c '\{seq, id\}'/, (entry) => entry, ({ seq, id }) => ({ seq, id }), ''],
    [
      /write JSON as a string/,
      ({ seq, id }) => ({ seq, id, message: {} }),
      ({ seq, id }) => ({ seq, id, message: '{}' }),
      '{}',
    ],
  ])('erases by a list that is corrected as in %p', async (advice, wrong, right, message) => {
    const { rlog, log, fill } = await startLog();
    await fill('secret');
    await rlog('backup ./full');
    const entry = await log.get(1);
    const erase = (line) => run('restore ./full --data ./data --erase -', { input: [JSON.stringify(line)] });
    adviceIn(await erase(wrong(entry)), advice);
    await erase(right(entry));
    expect(JSON.parse((await run('inspect ./data --entries')).out)).toMatchObject({ seq: 1, message });
  });
});

it.each(['backup', 'export'])('rlog %s says how to copy from a survivor that it was not given', async (command) => {
  const nodes = await TwoNodes.start();
  stops.push(() => nodes.stop());
  const [dead, survivor] = [nodes.masterService.url, nodes.secondaryService.url];
  const source = new RecordSource();
  await nodes.secondary.backups.append(source.epochRecord(), ...source.entries(2));
  nodes.secondary.reader.moveHead(2);
  await nodes.masterService.stop();
  const copy = `${command} ./copy --retry 0 --url ${dead}`;
  const option = adviceIn(await run(copy), /surviving node, name it in --url and add (\S+)/);
  expect(await run(`${copy},${survivor} ${option}`)).toMatchObject({ code: 0 });
  expect(readFileSync(join(folder, 'copy'), 'utf8')).toContain('"seq":2');
});
