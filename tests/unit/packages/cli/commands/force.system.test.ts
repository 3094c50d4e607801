/** `rlog force` against the real HTTP adapter of a master whose plan the test changes. */
import { ProblemError } from '#http/problem';
import { PROBLEM_KINDS } from '#http/problem-kinds';
import type { ForcePlan } from '#master/core/election/force';
import { FakeMaster } from '#tests/support/fakes/master';
import type { HttpService } from '#tests/support/http/http-service';
import { serveMaster } from '#tests/support/http/master-service';
import { runRlog, type World } from '#tests/support/run-rlog';

const LIMITS = { defaultWriteConcern: 'all', messageBytesMax: 64, bodyBytesMax: 1024 } as const;
const keeping = (lastSeq: number): ForcePlan => ({
  state: 'ready',
  plan: `up to ${lastSeq}`,
  from: 'master',
  lastSeq,
  detail: `It keeps ${lastSeq} entries.`,
});

let master: FakeMaster;
let service: HttpService;

beforeEach(async () => {
  master = new FakeMaster();
  master.plans.best = keeping(7);
  const health = master.health();
  master.health = () => ({ ...health, forcedEpoch: master.forced.length });
  service = await serveMaster(master, LIMITS);
});
afterEach(() => service.stop());

describe.each([
  [[], 'best'],
  [['--new'], 'new'],
])('rlog force with %j', (options, forced) => {
  const force = (...args: string[]) => runRlog(['force', ...options, '--url', service.url, ...args], {});
  beforeEach(() => {
    master.plans.new = keeping(0);
  });

  it('names the arguments with which it runs without a terminal', async () => {
    const { complaints } = await force();
    expect(complaints).toContain(': rlog --yes');
    expect(await force(.../--yes: (.*)/.exec(complaints)[1].split(' '))).toMatchObject({ code: 0 });
    expect(master.forced).toEqual([forced]);
  });

  it('keeps its log and its options in the command that it advises for --yes', async () => {
    const [, command] = /needs the name of the log: rlog (.*)/.exec((await force('--yes')).complaints);
    expect(command).toContain(service.url);
    expect(await runRlog(command.replace('LOG_NAME', 'rlog').split(' '), {})).toMatchObject({ code: 0 });
    expect(master.forced).toEqual([forced]);
  });
});

describe.each([['force'], ['members force']])('rlog %s', (command) => {
  const force = (args: string[], world: World = {}) =>
    runRlog([...command.split(' '), ...args], { environment: { RLOG_URL: service.url }, ...world });

  it('needs the typed name of the log, or --yes', async () => {
    expect(await force(['rlog'])).toMatchObject({ code: 2, complaints: expect.stringMatching(/keeps 7.*add --yes/s) });
    expect(await force(['rlog'], { answer: 'yes' })).toMatchObject({ code: 1 });
    expect(await force(['other', '--yes'])).toMatchObject({ code: 1 });
    await force(['--yes']);
    expect(master.forced).toEqual([]);
    const out = expect.stringMatching(/^rlog\tThe log continues in epoch .*\n$/);
    expect(await force(['rlog'], { answer: 'rlog' })).toMatchObject({ code: 0, out });
    expect(await force(['rlog', '--yes'])).toMatchObject({ code: 0, questions: [] });
    expect(master.forced).toEqual(['best', 'best']);
  });

  it('sends no order after a refused plan, even if the master would now accept it', async () => {
    master.forcePlan = () => ({ state: 'refused', problem: 'not-recovering', detail: 'Nothing to force.' });
    expect(await force(['rlog'])).toMatchObject({ code: 1, complaints: expect.stringContaining('Nothing to force.') });
    expect(master.forced).toEqual([]);
  });

  it('asks again when the plan changes while the order is in flight', async () => {
    const order = master.force.bind(master);
    master.force = (...args) => {
      master.plans.best = keeping(2);
      return order(...args);
    };
    const answers = ['rlog', 'no'];
    const { code, complaints } = await force(['rlog'], { ask: async () => answers.shift() ?? null });
    expect(complaints).toMatch(/keeps 7.*The plan has changed.\nIt keeps 2.*not confirmed/s);
    expect([code, master.forced]).toEqual([1, []]);
  });

  it('skips a standby', async () => {
    const standby = new FakeMaster();
    standby.plans.best = { state: 'refused', problem: 'standby', detail: 'Another process has the lock.' };
    const other = await serveMaster(standby, LIMITS);
    const { code } = await force(['rlog', '--yes', '--url', `${other.url},${service.url}`]).finally(() => other.stop());
    expect([code, master.forced]).toEqual([0, ['best']]);
  });

  it('bootstraps a log with "new"', async () => {
    master.plans.new = keeping(0);
    expect(await force(['new'], { answer: 'new' })).toMatchObject({ code: 0 });
    expect(master.forced).toEqual(['new']);
  });
});

it('a master that is a standby for a while is asked again, until a half-done force is complete', async () => {
  const [order, plan] = [master.force.bind(master), master.forcePlan.bind(master)];
  const standby: ForcePlan = { state: 'refused', problem: 'standby', detail: 'Another process has the lock.' };
  let standbyPolls = 0;
  master.plans.best = { ...keeping(5), plan: 'damaged:5' } as ForcePlan;
  master.forcePlan = async (begin) => {
    if (begin === 'best') standbyPolls -= 1;
    return standbyPolls > 0 ? standby : plan(begin);
  };
  master.force = async () => {
    [master.plans.best, master.force, standbyPolls] = [keeping(5), order, 15];
    return { state: 'listening', from: null, detail: 'Searching.' };
  };
  const { code } = await runRlog(['force', 'rlog', '--yes', '--url', service.url], {});
  expect([code, master.forced]).toEqual([0, ['best']]);
});

it('a plan for damage that changes before its order is confirmed again', async () => {
  const order = master.force.bind(master);
  master.plans.best = { ...keeping(5), plan: 'damaged:5' } as ForcePlan;
  master.force = (...args) => {
    master.plans.best = { ...keeping(5), plan: 'damaged:5:the trim before entry 3' } as ForcePlan;
    return order(...args);
  };
  expect((await runRlog(['force', '--url', service.url], { answer: 'rlog' })).questions).toHaveLength(2);
});

it('--dry-run changes nothing, even with --yes', async () => {
  const { out } = await runRlog(['force', 'rlog', '--yes', '--dry-run', '--url', service.url], {});
  expect([out, master.forced]).toEqual(['rlog\tIt keeps 7 entries.\n', []]);
});

it.each([
  [5, 1],
  [4, 2],
])(
  'after damage was abandoned behind entry 5, a plan that keeps %i entries takes %i confirmations',
  async (kept, count) => {
    const order = master.force.bind(master);
    master.plans.best = { ...keeping(5), plan: 'damaged:5' } as ForcePlan;
    master.force = async () => {
      [master.plans.best, master.force] = [keeping(kept), order];
      return { state: 'listening', from: null, detail: 'Searching.' };
    };
    const { code, questions } = await runRlog(['force', '--url', service.url], { answer: 'rlog' });
    expect([code, questions.length, master.forced]).toEqual([0, count, ['best']]);
  },
);

describe('rlog force while the master is not ready', () => {
  const LISTENING: ForcePlan = { state: 'listening', from: null, detail: 'Still listening.' };
  const force = (args: string[], world: World = {}) => runRlog(['force', '--url', service.url, ...args], world);

  it('shows the members, the plan and the outcome', async () => {
    const health = master.health();
    const secondaries = [{ id: 'secondary-1', status: 'Unhealthy', httpUrl: null }];
    const waiting = { status: 'recovering', waitingFor: '1 more vote', secondaries };
    master.health = () => ({
      ...health,
      first: 3,
      head: 5,
      ...(master.forced.length === 0 ? waiting : { epoch: 4, forcedEpoch: 4 }),
    });
    const { code, out, complaints } = await force([], { answer: 'rlog' });
    expect(complaints).toMatch(
      /waiting for 1 more vote\n.*master +holds entries 3 to 5\n +secondary-1 +Unhealthy\nIt keeps 7/s,
    );
    expect([code, out]).toEqual([0, expect.stringContaining('continues in epoch 4 with entries 3 to 7 of master')]);
  });

  it('asks only after the listening, and orders the confirmed plan again during the fetch', async () => {
    const fetching = { ...keeping(7), state: 'fetching', detail: 'Still fetching.' } as ForcePlan;
    const [order, later] = [master.force.bind(master), [LISTENING, fetching, fetching, keeping(7)]];
    const ordered: (string | undefined)[] = [];
    master.plans.best = LISTENING;
    master.force = async (begin, id) => {
      ordered.push(id);
      const answer = await order(begin, id);
      master.plans.best = later.shift() ?? keeping(7);
      return answer;
    };
    const { code, complaints, questions } = await force([], { answer: 'rlog' });
    expect(complaints.match(/Still \w+/g)).toEqual(['Still listening', 'Still fetching']);
    expect([code, questions.length, ordered]).toEqual([0, 1, ['none', 'none', 'up to 7', 'up to 7', 'up to 7']]);
  });

  it('waits while promotable nodes have no candidate', async () => {
    const order = master.force.bind(master);
    master.force = async () => {
      master.force = order;
      throw new ProblemError({ kind: PROBLEM_KINDS.noMaster, detail: 'No master.' });
    };
    expect(await force(['rlog', '--yes'])).toMatchObject({
      code: 0,
      complaints: expect.stringContaining('No master.'),
    });
    expect(master.forced).toEqual(['best']);
  });

  it('gives the reason for a refused order', async () => {
    master.force = async () => ({ state: 'refused', problem: 'ambiguous', detail: 'Several logs are held.' });
    expect(await force(['rlog', '--yes'])).toMatchObject({
      code: 1,
      complaints: expect.stringContaining('Several logs'),
    });
  });

  it('refuses --new where there is a log', async () => {
    master.plans.new = { state: 'refused', problem: 'log-exists', detail: 'There is a log.' };
    const { code, complaints } = await force(['--new'], { answer: 'rlog' });
    expect([code, complaints, master.forced]).toEqual([
      1,
      expect.stringContaining('(log-exists): There is a log.'),
      [],
    ]);
  });

  it('says that nothing was forced if the master has no plan in time', async () => {
    master.plans.best = LISTENING;
    const complaints = expect.stringContaining('The master was not ready in that time. Nothing was forced.');
    expect(await force(['rlog', '--yes', '--timeout', '1'])).toMatchObject({ code: 1, complaints });
  });

  it('reports an unknown outcome if an accepted force does not begin', async () => {
    const health = master.health();
    master.health = () => health;
    const complaints = expect.stringContaining('has not begun yet');
    expect(await force(['rlog', '--yes', '--timeout', '1'])).toMatchObject({ code: 3, complaints });
  });
});
