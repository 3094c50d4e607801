/**
 * The commands of `rlog`, in this process, against the real HTTP adapter of nodes that do as the test says.
 */
import { once } from 'node:events';
import { LauncherClient } from '#cli/cluster/launcher';
import { PROGRAMS } from '#cli/programs';
import { refused } from '#master/core/refusals';
import { createSecondaryApp } from '#secondary/http/app';
import { eventually } from '#tests/support/eventually';
import { FakeMaster } from '#tests/support/fakes/master';
import { FakeSecondary } from '#tests/support/fakes/secondary';
import { HttpService, LogLines } from '#tests/support/http/http-service';
import { serveMaster } from '#tests/support/http/master-service';
import { apiToken } from '#tests/support/http/tokens';
import { type Ran, runRlog, type World } from '#tests/support/run-rlog';

const LIMITS = { defaultWriteConcern: 'all', messageBytesMax: 2 ** 20, bodyBytesMax: 2 ** 20 } as const;

let master: FakeMaster;
let secondary: FakeSecondary;
let services: [HttpService, HttpService];

beforeEach(async () => {
  master = new FakeMaster();
  master.reader.messageOf = (seq) => master.requests[seq - 1]?.message ?? `Msg${seq}`;
  secondary = new FakeSecondary();
  services = [await serveMaster(master, LIMITS), await serveSecondary(secondary)];
  secondary.master = services[0].url;
});
afterEach(async () => {
  for (const service of services) await service.stop();
});

function serveSecondary(node: FakeSecondary): Promise<HttpService> {
  const settings = { faultInjection: true, http: { bodyBytesMax: 1024 } };
  return HttpService.start(({ stopping }) =>
    createSecondaryApp({ secondary: node, logger: new LogLines().logger, stopping, settings }),
  );
}

/** Runs a command at the master. */
function run(args: readonly string[], more: World = {}): Promise<Ran> {
  return runRlog(args, { environment: { RLOG_URL: services[0].url }, ...more });
}

it('rlog list tells a line feed from a backslash and an n', async () => {
  for (const message of ['a\nb', 'a\\nb']) await run(['append', message]);
  master.reader.moveHead(2);
  expect((await run(['list'])).out).toBe('1\ta\\nb\n2\ta\\\\nb\n');
});

it('a read whose master fails right after it has confirmed its quorum names the options of rlog', async () => {
  const { onRead } = master;
  master.onRead = () => {
    master.onRead = () =>
      refused('no-quorum', 'Too few nodes.', { quorum: { required: 2, alive: 1, ok: false }, missing: [] });
    return onRead();
  };
  const { code, out, complaints } = await run(['list', '--retry', '0']);
  expect([code, out, complaints]).toEqual([1, '', expect.stringMatching(/Too few nodes.*--allow-stale.*\n$/)]);
  expect(complaints).not.toContain('linearizable');
});

it('an unexpected error is one line', async () => {
  const { code, complaints } = await run(['--help'], { write: () => Promise.reject(new Error('a\nb')) });
  expect([code, complaints]).toEqual([1, 'rlog: unexpected Error: a b (NODE_DEBUG=rlog shows details)\n']);
});

describe('rlog append', () => {
  it('writes the seq and who holds the entry', async () => {
    expect(await run(['append', 'hello', '--w', '1', '--id', 'a'])).toMatchObject({
      code: 0,
      out: '1\tmaster\n',
      complaints: '',
    });
    expect(master.requests).toMatchObject([{ message: 'hello', id: 'a', writeConcern: 1 }]);
  });

  it('says it in a sentence to a person', async () => {
    const { out } = await run(['append', 'hello', '--w', '1'], { isTerminal: true });
    expect(out).toBe('Entry 1 is on master.\n');
  });

  it('takes lines of standard input, and keeps their order', async () => {
    const { code, out } = await run(['append', '--json'], { input: ['one', '', 'two'] });
    expect(master.requests.map(({ message }) => message)).toEqual(['one', '', 'two']);
    const receipts = out.trim().split('\n');
    expect([code, receipts.map((line) => JSON.parse(line).seq)]).toEqual([0, [1, 2, 3]]);
  });

  it('--bulk appends all lines at once', async () => {
    expect(await run(['append', '--bulk'], { input: ['one', 'two'] })).toMatchObject({ code: 0, out: '1-2\tmaster\n' });
  });

  it('says that an entry was trimmed since', async () => {
    master.onAppend = async () => ({ outcome: 'trimmed', seq: 7, id: 'a', compared: true });
    const { code, out } = await run(['append', 'hello', '--id', 'a'], { isTerminal: true });
    expect([code, out]).toEqual([0, 'Entry 7 was appended before, and trimmed since.\n']);
  });

  it('that is refused ends with 1, and names the line that is no entry', async () => {
    master.onAppend = async (request) =>
      request.message === 'b' ? { outcome: 'wrong-expected-seq', head: 4 } : master.acknowledge(request);
    const { code, out, complaints } = await run(['append'], { input: ['a', 'b'] });
    expect([code, out]).toEqual([1, '1\tmaster\n']);
    expect(complaints).toMatch(/^rlog: line 2: .*\(409\); 1 entry was stored.*tail -n \+2 .*\n$/);
  });

  it('that may be stored ends with 3, and says how to repeat it', async () => {
    master.onAppend = async () => {
      const [seq, id, w, acks] = [1, 'a', 2, ['master']];
      return { outcome: 'unresolved', problem: 'write-concern-timeout', seq, id, w, acks, stored: true };
    };
    const { code, complaints } = await run(['append', 'a', '--id', 'a', '--timeout', '0']);
    expect([code, complaints]).toEqual([3, expect.stringContaining('a retry with the id a is safe')]);
  });

  it('that waits says for which node, and when it is interrupted, how to repeat it', async () => {
    const member = { acked: 0, lag: 1, lastSeenMs: null, httpUrl: null, voter: true } as const;
    master.memberList = [{ id: 'secondary-1', status: 'Unhealthy', ...member }];
    master.onAppend = () => new Promise(() => undefined);
    const waiting = { seq: 1, id: 'a', w: 2, acks: ['master'], sinceMs: 0 };
    const report = master.report();
    master.report = () => ({ ...report, waiting: [waiting] });
    const interrupt = new AbortController();
    let said = '';
    const printToStderr = (line: string) => {
      said += `${line}\n`;
      interrupt.abort();
    };
    const { code } = await run(['append', 'a', '--id', 'a', '--url', services[1].url], {
      printToStderr,
      signal: interrupt.signal,
    });
    expect([code, said]).toEqual([
      3,
      `rlog: still waiting: entry 1 is not known to be on secondary-1 (Unhealthy)
rlog: the call was aborted. It may be in the log. To retry safely: --id a
`,
    ]);
  });

  it.each([[[]], [['--id', 'a']]])('that no node takes ends with 4, in one line %j', async (more) => {
    await services[0].stop();
    const { code, complaints } = await run(['append', 'a', '--retry', '0', ...more]);
    expect([code, complaints]).toEqual([4, `rlog: ${services[0].url} does not answer: ECONNREFUSED\n`]);
  });
});

describe('wrong use ends with 2', () => {
  it.each([
    [['apend', 'a'], 'there is no command apend; see rlog --help'],
    [['append', 'a', 'b'], 'one message at most'],
    [['append', 'a', '--w', '0'], '--w must be a positive integer'],
    [['append', '--id', 'a'], '--id is for one message'],
    [['list', 'order-1'], 'order-1 is not an option\n'],
    [['get', 'x'], '"x" is not a seq'],
    [['list', '--form', '1'], 'unknown option --form'],
    [['list', '--url', 'ftp://a'], '--url must be http'],
    [['list', '--token-file', '/none'], 'the token file /none cannot be read: there is no such file or folder'],
    [['members', 'kill'], '"kill" is not one of list'],
    [['faults', 'delay'], '"delay" is not a fault setting'],
    [['faults', 'secondary-9', 'off'], 'the nodes are secondary-1, master'],
    [['faults', 'failRate=5s'], '"failRate=5s" is not a fault setting'],
    [['faults', 'delayMs=5sec'], 'as in delayMs=5s'],
    [['faults', 'off', 'delayMs=5'], 'either off or'],
    [['list', '--data', 'a', '--context', 'b'], '--context and --data are mutually exclusive'],
    [['bench', '--seconds', '0s'], '--seconds must be a number above 0'],
    [['bench', '--rate', '5', '--clients', '5'], 'give one'],
    [['bench'], 'add --yes'],
    [['completion', 'tcsh'], '"tcsh" is not one of bash, zsh, fish'],
    [['stop'], 'the name of a node is needed'],
    [[], 'rlog COMMAND'],
  ])('%j', async (args, said) => {
    const { code, complaints } = await run(args, { environment: { RLOG_URL: services[1].url } });
    expect([code, complaints]).toEqual([2, expect.stringContaining(said)]);
  });
});

describe('an option that is given twice', () => {
  it.each(
    Object.entries({
      list: '--stream --from --from-version',
      tail: '--stream --from --from-version',
      'relay r': '--stream --from',
      export: '--stream --from',
      'append m': '--stream --type --id --expect --expect-version',
      import: '--stream --type --stream-field --type-field --id-field --id-prefix',
      'get 1': '--id --epoch',
      'consumer rewind c': '--to',
      'backup file': '--since',
      'restore file': '--until',
    }).flatMap(([command, names]) => names.split(' ').map((name) => [command, name])),
  )('is refused by %s if it selects data: %s', async (command, name) => {
    const { code, complaints } = await run([...command.split(' '), name, '1', `${name}=2`]);
    expect([code, complaints]).toEqual([
      2,
      expect.stringContaining(`${name} takes one value, but was given "1" and "2"`),
    ]);
  });

  it('may repeat its value, and other options take the last', async () => {
    master.reader.moveHead(5);
    const args = 'list --from 2 --from=2 --limit 3 --limit 1 --retry 1 --retry 2';
    expect(await run(args.split(' '))).toMatchObject({ code: 0, out: '2\tMsg2\n' });
  });
});

it('wrong use is answered in two lines, so that the error stays in sight', async () => {
  const { complaints } = await run(['append', '--bogus']);
  expect(complaints).toBe('unknown option --bogus\n--help shows how it is used.\n');
});

it('a node that wants a token is answered with how rlog takes one', async () => {
  const closed = await serveMaster(master, { ...LIMITS, tokens: apiToken('secret') });
  const ask = (...args: string[]) => run([...args, '--url', closed.url]);
  try {
    const said =
      'A valid token is needed: add --token or --token-file, or set RLOG_TOKEN unless you use --context (401)';
    expect(await ask('list')).toMatchObject({ code: 1, complaints: `rlog: ${said}\n` });
    expect((await ask('status')).out).toContain(said);
    for (const command of ['list', 'status']) {
      const { out, complaints } = await ask(command, '--token', 'wrong');
      expect(out + complaints).toContain('The token was refused (401)');
      expect(out + complaints).not.toContain('add --token');
    }
    expect(await ask('list', '--token', 'secret')).toMatchObject({ code: 0, complaints: '' });
  } finally {
    await closed.stop();
  }
});

it.each([[['--help']], [['help', 'append']], [['append', '-h']], [['--version']]])('%j is answered', async (args) => {
  expect(await run(args)).toMatchObject({ code: 0, out: expect.stringMatching(/./), complaints: '' });
});

it('the help groups the commands, with everyday ones first and dangerous ones last', async () => {
  const sections = (await run(['--help'])).out.split('\n\n');
  const groups = sections.map((text) => text.match(/(?<=^ {2})[a-z]+(?= {2})/gm) ?? []).filter(({ length }) => length);
  expect([groups[0], groups[1]?.[0]]).toEqual([[...PROGRAMS.keys()], 'append']);
  expect(groups.at(-1)).toEqual(['begin', 'trim', 'erase', 'force']);
  expect(sections).toContainEqual(expect.stringMatching(/^Dangerous.*:\n {2}begin/));
});

it('the help of every command has an example', async () => {
  const { out } = await run(['--help']);
  const names = [...out.matchAll(/^ {2}([a-z]+) {2,}[A-Z]/gm)].map(([, name = '']) => name);
  expect(names.length).toBeGreaterThan(15);
  for (const name of names.filter((each) => !PROGRAMS.has(each)))
    expect([name, (await run([name, '--help'])).out]).toEqual([
      name,
      expect.stringMatching(/^Examples?:\n {2}.*rlog /m),
    ]);
});

describe('reading', () => {
  beforeEach(() => master.reader.moveHead(12));

  it('lists entries, with the options before the command too', async () => {
    const url = services[0].url;
    const { out } = await run(['--url', url, 'list', '--from', '11'], { environment: {} });
    expect(out).toBe('11\tMsg11\n12\tMsg12\n');
  });

  it('shows nothing that a terminal would obey', async () => {
    master.reader.messageOf = () => 'a\n\u001b[2J\u009b1m';
    expect((await run(['get', '7'], { isTerminal: true })).out).toBe('a\\n\\u001b[2J\\u009b1m\n');
    expect((await run(['list', '--limit', '1'], { isTerminal: true })).out).toBe('     1  a\\n\\u001b[2J\\u009b1m\n');
    expect((await run(['get', '7'])).out).toBe('a\n\u001b[2J\u009b1m\n');
  });

  it('ends with 1 where there is no entry', async () => {
    expect(await run(['get', '13'])).toMatchObject({ code: 1, out: '', complaints: 'rlog: there is no entry 13\n' });
    expect(await run(['history', '13'])).toMatchObject({ code: 1, out: '' });
  });

  it('tails the last entries, and with -f the next ones', async () => {
    expect((await run(['tail', '-n', '2'])).out).toBe('11\tMsg11\n12\tMsg12\n');
    const leave = new AbortController();
    const seen: string[] = [];
    const write = async (line: string) => {
      seen.push(line);
      if (seen.length === 1) master.reader.moveHead(13);
      else leave.abort();
    };
    expect(await run(['tail', '-f', '-n', '1'], { write, signal: leave.signal })).toMatchObject({ code: 0 });
    expect(seen).toEqual(['12\tMsg12\n', '13\tMsg13\n']);
  });

  it('tails from the first entry that is kept', async () => {
    master.reader.first = 11;
    expect((await run(['tail', '-n', '5'])).out).toBe('11\tMsg11\n12\tMsg12\n');
  });

  it('waits for a write concern', async () => {
    expect(await run(['await', '3', '--w', '2'])).toMatchObject({ code: 0, out: '3\tmaster,secondary-1\tcommitted\n' });
  });

  it.each(['await', 'get', 'history'])('%s fails for an entry whose seq another one has taken', async (command) => {
    master.biography = { requestId: null, storedMs: 1, publishedMs: 2, confirmedMs: null, acks: [], committedMs: 4 };
    const lost = { code: 1, out: '', complaints: expect.stringContaining('(409)') };
    expect(await run([command, '3', '--id', 'id-3'])).toMatchObject({ code: 0 });
    expect(await run([command, '3', '--id', 'mine'])).toMatchObject(lost);
    expect(await run([command, '3::mine'])).toMatchObject(lost);
    expect(await run([command, '3:mine'])).toMatchObject({ code: 2 });
  });

  it('shows the history of an entry', async () => {
    const acks = [{ node: 'secondary-1', ms: 4 }];
    master.biography = { requestId: null, storedMs: 1, publishedMs: 2, confirmedMs: null, acks, committedMs: 4 };
    expect((await run(['history', '3'])).out).toContain(
      'published\t2\nheld by secondary-1\t4\ncommitted\t4\nconfirmed\t-\n',
    );
  });
});

describe('rlog status', () => {
  it('shows the given nodes, and one that does not answer in one line', async () => {
    master.reader.moveHead(3, 2);
    const gone = await serveMaster(new FakeMaster(), LIMITS);
    await gone.stop();
    const urls = [...services.map(({ url }) => url), gone.url].join();
    const { code, out } = await run(['status', '--url', urls]);
    const [first, second, third, ...others] = out.split('\n');
    expect([code, first]).toEqual([0, `master\tmaster\tok\t3\t2\t-\t1\t-\t${services[0].url}`]);
    expect(second).toMatch(/^secondary-1\tsecondary\tok\t0\t/);
    expect(third).toMatch(/\tunreachable\t.*ECONNREFUSED$/);
    expect(others).toEqual(['']);
    expect(await run(['status', '--url', gone.url])).toMatchObject({ code: 4 });
  });

  it('has titles and colors at a terminal, and no colors with NO_COLOR', async () => {
    const environment = { RLOG_URL: services[0].url };
    const { out } = await run(['status'], { isTerminal: true, environment });
    expect(out).toMatch(/^NODE +ROLE.*\nmaster +master /);
    expect(out).toContain('\u001b[32mok');
    const plain = await run(['status'], { isTerminal: true, environment: { ...environment, NO_COLOR: '1' } });
    expect(plain.out).not.toContain('\u001b');
  });
});

describe('a command that looks at all nodes, and is given a secondary', () => {
  const ask = (command: string) => run([command, '--url', services[1].url]);

  it('finds the master that the secondary names', async () => {
    expect((await ask('status')).out).toMatch(/^secondary-1\tsecondary\t.*\nmaster\tmaster\tok\t/);
    const { code, out } = await ask('doctor');
    expect([code, out]).toEqual([0, expect.stringContaining('state\tok\tA master leads')]);
    master.reader.moveHead(3);
    expect((await ask('verify')).out).toMatch(/^secondary-1\t0\t0\t3 behind\nmaster\t3\t3\tcomplete\n/);
  });

  it('tells nodes apart that all say that they are at one address', async () => {
    const [{ url }] = services;
    secondary.master = services[1].url;
    const wrong = `its address, ${services[1].url}, leads to secondary-1: set PUBLIC_URL of master`;
    expect((await ask('status')).out).toMatch(/^secondary-1\tsecondary\t.*\nmaster\t-\tunreachable\t/);
    expect(await ask('doctor')).toMatchObject({ code: 1, out: expect.stringContaining(wrong) });
    const bothAnswer = /^nodes\tok\t2 answer/m;
    expect((await ask('doctor')).out).toContain('or name all nodes in --url');
    expect((await run(['doctor', '--url', `${services[1].url},${url}`])).out).toMatch(bothAnswer);
    secondary.master = url;
    expect((await ask('doctor')).out).toMatch(bothAnswer);

    const known = { status: 'Healthy', acked: 0, lag: 0, lastSeenMs: 1, httpUrl: url } as const;
    const health = master.health();
    jest
      .spyOn(master, 'health')
      .mockReturnValue({ ...health, secondaries: ['a', 'b'].map((id) => ({ id, ...known })) });
    const { code, out } = await run(['verify']);
    expect([code, out]).toEqual([4, expect.stringContaining('Only 1 of 3 nodes were compared. Not read: a, b.')]);
  });

  it('says that the others are not known, where it names none', async () => {
    secondary.master = null;
    expect(await ask('doctor')).toMatchObject({ code: 1, out: expect.stringContaining('No node is the master') });
    expect(await ask('verify')).toMatchObject({
      code: 4,
      out: expect.stringContaining('No master listed the members'),
    });
  });

  it('names the master when it does not answer', async () => {
    await services[0].stop();
    expect((await ask('status')).out).toMatch(/\nmaster\t-\tunreachable\t/);
    const { code, out } = await ask('verify');
    expect([code, out]).toEqual([4, expect.stringContaining('Only 1 of 2 nodes were compared. Not read: master.')]);
  });
});

describe('rlog members', () => {
  it('admits, lists and removes members', async () => {
    expect(await run(['members', 'add', 'b'])).toMatchObject({
      code: 0,
      out: 'b\tis a member\n',
      complaints: 'The master has had no heartbeat from b yet. Until it runs, appends with w=all wait for it.\n',
    });
    expect((await run(['members'])).out).toBe('b\tUnknown\t-\t0\t0\n');
    expect(await run(['members', 'remove', 'b', '--yes'])).toMatchObject({ code: 0, questions: [] });
    expect(await run(['members', 'remove', 'b', '--yes'])).toMatchObject({ code: 1 });
  });

  it('removes a member only for a person who types its name, or with --yes', async () => {
    await run(['members', 'add', 'b']);
    const remove = (answer?: string) => run(['members', 'remove', 'b'], answer === undefined ? {} : { answer });
    expect(await remove()).toMatchObject({ code: 2, complaints: expect.stringContaining('add --yes') });
    expect(await remove('yes')).toMatchObject({
      code: 1,
      questions: [expect.stringMatching(/^This removes b:/m)],
    });
    expect(master.memberList).toHaveLength(1);
    expect(await remove('b')).toMatchObject({ code: 0 });
    expect(master.memberList).toEqual([]);
  });

  it('asks what a loss would leave, changes the master, and shows what a force would do', async () => {
    expect((await run(['members', 'what-if', 'master'])).out).toContain('accepts appends\tno\n');
    master.onTransfer = async () => ({ outcome: 'done', node: 'b', httpUrl: 'http://b' });
    expect((await run(['members', 'transfer'])).out).toBe('b\tis the master\thttp://b\n');
    expect((await run(['members', 'force'])).out).toBe('rlog\tThere is nothing to give up.\n');
    // The master refuses it, so there is nothing to ask.
    expect(await run(['members', 'force', 'rlog'])).toMatchObject({ code: 1, questions: [] });
  });
});

const MADE = 'the change commits once a majority of the nodes holds it, even if you interrupt this command. ';

it.each([
  [['trim', '5', '--yes'], '5\n', 'no-quorum', MADE],
  [['members', 'remove', 'b', '--yes'], 'b\tis no member any more\n', 'no-quorum', MADE],
  [['trim', '5', '--yes'], '5\n', 'recovering', ''],
] as const)('%j without a majority says what it waits for (%s, %s)', async (args, out, reason, promise) => {
  const report = { ...master.report(), closed: { reason, detail: '1 of 3 is alive.', missing: [] } };
  master.report = () => report;
  let said = '';
  const back = new EventTarget();
  const isBack = once(back, 'majority');
  master.onTrim = async () => isBack.then(() => ({ outcome: 'done', first: 5 }));
  master.removeMember = async () => isBack.then(() => ({ outcome: 'done', isNew: true }));
  const printToStderr = (line: string) => {
    said += line;
    back.dispatchEvent(new Event('majority'));
  };
  expect(await run(args, { printToStderr })).toMatchObject({ code: 0, out });
  const bytesStay = 'The bytes of trimmed entries stay on the disks for a while; --purge removes them now.';
  expect(said).toBe(`rlog: still waiting: ${promise}1 of 3 is alive.${args[0] === 'trim' ? bytesStay : ''}`);
});

it('rlog trim gives up the beginning only for a person who types the seq, or with --yes', async () => {
  master.reader.moveHead(12);
  const refused = await run(['trim', '5'], { answer: 'yes' });
  expect(refused).toMatchObject({ code: 1, complaints: 'rlog: not confirmed: nothing was done\n' });
  expect(refused.questions).toEqual([
    expect.stringMatching(/^Log a{16} .* entries 1 to 12\.\nThis deletes the entries before 5 /),
  ]);
  expect(master.reader.first).toBe(1);
  expect(await run(['trim', '5'], { answer: '5' })).toMatchObject({ code: 0, out: '5\n' });
  expect(await run(['trim', '7', '--yes'])).toMatchObject({ code: 0, out: '7\n', questions: [] });
  expect(master.reader.first).toBe(7);
});

it.each([
  [['trim', '5'], '5'],
  [['members', 'remove', 'b'], 'b'],
  [['bench'], 'yes'],
])('%j does nothing when the log is replaced while it asks', async (args, typed) => {
  master.reader.moveHead(12);
  await run(['members', 'add', 'b']);
  const health = master.health();
  const ask = async () => {
    master.health = () => ({ ...health, log: 'bbbbbbbbbbbbbbbb' });
    return typed;
  };
  expect(await run(args, { ask })).toMatchObject({ code: 1, complaints: expect.stringContaining('the log changed') });
  expect([master.reader.first, master.memberList.length, master.requests]).toEqual([1, 1, []]);
});

it('rlog faults shows, changes and ends the faults of a secondary', async () => {
  const environment = { RLOG_URL: services[1].url };
  expect((await run(['faults', 'delayMs=50', 'paused=true'], { environment })).out).toContain('delayMs\t50\n');
  expect(secondary.settings).toMatchObject({ delayMs: 50, paused: true });
  await run(['faults', 'off'], { environment });
  expect((await run(['faults'], { environment })).out).toContain('paused\tfalse\n');
});

it('rlog faults names the secondaries where none is asked, or several nodes', async () => {
  const [atMaster, atSecondary] = [services[0].url, services[1].url];
  const member = { id: 'secondary-1', status: 'Healthy', lastSeenMs: 0, httpUrl: atSecondary } as const;
  const health = master.health();
  master.health = () => ({ ...health, secondaries: [{ ...member, acked: 0, lag: 0 }] });
  for (const [urls, cause] of [
    [atMaster, 'master is the master, and only secondaries inject faults'],
    [`${atMaster},${atSecondary}`, 'Several nodes are given'],
  ]) {
    const faults = (...args: string[]) => run(['faults', ...args, '--url', urls]);
    expect(await faults('delayMs=5')).toMatchObject({
      code: 1,
      complaints: `rlog: ${cause}: name secondary-1, as in rlog faults secondary-1\n`,
    });
    expect(secondary.settings.delayMs).toBe(0);
    expect([(await faults('secondary-1', 'delayMs=5')).code, secondary.settings.delayMs]).toEqual([0, 5]);
    await faults('secondary-1', 'off');
  }
});

it('rlog faults works once the secondary runs with the setting that its error names', async () => {
  const settings = { faultInjection: false, http: { bodyBytesMax: 1024 } };
  const disabled = await HttpService.start(({ stopping }) =>
    createSecondaryApp({ secondary, logger: new LogLines().logger, stopping, settings }),
  );
  const refused = await run(['faults', 'delayMs=5', '--url', disabled.url]).finally(() => disabled.stop());
  expect(refused).toMatchObject({ code: 1, complaints: expect.stringContaining('must run with FAULT_INJECTION=true') });
  const { code } = await run(['faults', 'delayMs=5', '--url', services[1].url]);
  expect([code, secondary.settings.delayMs]).toEqual([0, 5]);
});

describe('rlog faults with the names of nodes', () => {
  let other: FakeSecondary;
  let atOther: HttpService;

  beforeEach(async () => {
    other = new FakeSecondary();
    jest.spyOn(other, 'health').mockReturnValue({ ...other.health(), node: 'secondary-2' });
    atOther = await serveSecondary(other);
    const member = { status: 'Healthy', lastSeenMs: 0, acked: 0, lag: 0 } as const;
    const secondaries = [services[1], atOther].map(({ url }, at) => ({
      ...member,
      id: `secondary-${at + 1}`,
      httpUrl: url,
    }));
    jest.spyOn(master, 'health').mockReturnValue({ ...master.health(), secondaries });
  });
  afterEach(() => atOther.stop());
  const delays = (): number[] => [secondary, other].map(({ settings }) => settings.delayMs);

  it('changes those nodes, whichever node is given, and takes durations', async () => {
    const one = await run(['faults', 'secondary-2', 'delayMs=1.5s', '--json', '--url', services[1].url]);
    expect([JSON.parse(one.out).delayMs, delays()]).toEqual([1_500, [0, 1_500]]);
    const both = await run(['faults', 'secondary-1', 'secondary-2', 'delayMs=5s']);
    expect([both.out, delays()]).toEqual([expect.stringContaining('secondary-2\tdelayMs\t5000\n'), [5_000, 5_000]]);
    await run(['faults', 'off', 'secondary-1']);
    expect(delays()).toEqual([0, 5_000]);
  });

  it.each([
    ['master', 1, 'master is the master'],
    ['secondary-3', 2, 'the nodes are master, secondary-1, secondary-2'],
    ['secondary-2', 4, 'secondary-2 cannot be reached'],
  ])('changes none if %s cannot be changed', async (name, code, said) => {
    await atOther.stop();
    const ran = await run(['faults', 'secondary-1', name, 'delayMs=5']);
    expect([ran.code, ran.complaints, delays()]).toEqual([code, expect.stringContaining(said), [0, 0]]);
  });

  it('finds them by --data, and then never uses another log', async () => {
    const nodes = [{ id: 'secondary-2', url: atOther.url, state: 'running', pid: 1 } as const];
    const args = ['faults', 'secondary-2', 'delayMs=7', '--data', '/none'];
    expect([(await run(args)).code, delays()]).toEqual([4, [0, 0]]);
    const launcher = { nodes: async () => nodes } as unknown as LauncherClient;
    jest.spyOn(LauncherClient, 'find').mockResolvedValueOnce(launcher);
    await services[0].stop();
    expect([(await run(args)).code, delays()]).toEqual([0, [0, 7]]);
  });
});

describe('rlog verify', () => {
  const verify = (...more: string[]) => run(['verify', '--url', services.map(({ url }) => url).join(), ...more]);

  it('finds equal logs sound, and one that lags', async () => {
    master.reader.moveHead(300);
    secondary.reader.moveHead(298);
    const { code, out } = await verify();
    expect(code).toBe(0);
    expect(out).toContain('master\t300\t300\tcomplete\nsecondary-1\t298\t298\t2 behind\n');
  });

  it('names the first entry that differs', async () => {
    master.reader.moveHead(9);
    secondary.reader.moveHead(9);
    secondary.reader.messageOf = (seq) => (seq < 5 ? `Msg${seq}` : 'other');
    expect(await verify()).toMatchObject({
      code: 1,
      out: expect.stringContaining('entry 5 differs from the one on master'),
    });
  });

  it('ends with 4 when a node cannot be read', async () => {
    await services[1].stop();
    expect(await verify()).toMatchObject({ code: 4, out: expect.stringContaining('ECONNREFUSED') });
  });

  const respelled = (): string => services[1].url.replace('127.0.0.1', 'localhost');

  it.each<[string, () => string | null, () => string[]]>([
    ['no address of it', () => null, () => []],
    ['another spelling', respelled, () => []],
    ['another port', () => 'http://127.0.0.1:1', () => []],
    ['its own address for it', () => services[0].url, () => []],
    ['one of two given spellings', () => services[1].url, () => ['--url', respelled()]],
  ])('counts a dead node once, although the master knows %s', async (_, known, more) => {
    const secondaries = [{ id: 'secondary-1', status: 'Unhealthy', acked: 0, lag: 0, lastSeenMs: 1, httpUrl: known() }];
    jest.spyOn(master, 'health').mockReturnValue({ ...master.health(), secondaries });
    await services[1].stop();
    const { code, out } = await verify(...more());
    expect(out).toMatch(/ECONNREFUSED.*Only 1 of 2 nodes were compared. Not read: secondary-1\./s);
    expect(code).toBe(4);
  });
});

it('rlog bench measures appends, and says what failed', async () => {
  const bench = (...more: string[]) => run(['bench', '--yes', '--json', '--seconds', '0.2', ...more]);
  const { code, out } = await bench('--clients', '2', '--w', '1', '--size', '3');
  const found = JSON.parse(out);
  expect([code, found.failures, found.appends]).toEqual([0, 0, master.requests.length]);
  expect(found.latencyMs.p50).toBeGreaterThan(0);
  expect(master.requests[0]).toMatchObject({ message: 'xxx', writeConcern: 1 });
  const refused = await bench('--url', 'http://127.0.0.1:1', '--retry', '0');
  expect(refused).toMatchObject({ code: 4, out: '', complaints: expect.stringContaining('does not answer') });
});

it('rlog bench says that it waits for the last answers', async () => {
  const lines = new EventTarget();
  const isSaid = once(lines, 'waiting');
  master.onAppend = async (request) => isSaid.then(() => master.acknowledge(request));
  const progress = (line: string | null) => {
    if (line === '0 appends; waiting for the last 2 answers') lines.dispatchEvent(new Event('waiting'));
  };
  const { code, out } = await run(['bench', '--yes', '--json', '--seconds', '100ms', '--clients', '2'], { progress });
  expect([code, JSON.parse(out).appends]).toEqual([0, 2]);
});

it('rlog bench that is interrupted shows what it has measured', async () => {
  const end = new AbortController();
  const ended = run(['bench', '--yes', '--json', '--seconds', '60', '--clients', '2'], { signal: end.signal });
  await eventually('appends are measured', () => expect(master.requests.length).toBeGreaterThan(20));
  end.abort();
  const { code, out } = await ended;
  const found = JSON.parse(out);
  expect([code, found.failures]).toEqual([0, 0]);
  expect(found.appends).toBeGreaterThan(10);
  expect(found.seconds).toBeLessThan(60);
});

it('rlog doctor finds well what is well, and names a node that is down', async () => {
  const urls = services.map(({ url }) => url).join();
  const { code, out } = await run(['doctor', '--url', urls]);
  expect(out).toContain('nodes\tok\t2 answer.\n');
  expect(out).toContain('clock\tok\t');
  expect(code).toBe(0);
  await services[1].stop();
  expect(await run(['doctor', '--url', urls])).toMatchObject({
    code: 1,
    out: expect.stringMatching(/^nodes\tfault\thttp\S+ does not answer: /m),
  });
});
