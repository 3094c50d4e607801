import { type PlanRequest, PROJECTS, planOf, SECOND_BROKER_TESTS } from '#tools/test-runner/plan';

const plan = (request: Partial<PlanRequest>) =>
  planOf({
    selection: undefined,
    projects: PROJECTS,
    jestArgs: [],
    isFiltered: false,
    hasDocker: true,
    rabbitmq4Path: '/4',
    freshSeed: 1,
    ...request,
  });

test.each([
  ['system', ['system']],
  ['release', ['release']],
  ['long', []],
  ['integration', []],
  [undefined, []],
] as const)('the selection %s runs the host tests of the tiers %j, with nothing beside them', (selection, tiers) => {
  const stages = plan({ selection }).map((stage) => stage.flat());
  const withHosts = stages.filter((steps) => steps.some(({ args }) => args.includes('hosts')));
  expect(withHosts.flat().map(({ env }) => env?.RLOG_TEST_TIER)).toEqual(tiers);
});

test('the parts of the system tier together run what the whole tier runs, each step once', () => {
  const work = (projects) =>
    plan({ selection: 'system', projects })
      .flat(2)
      .flatMap(({ title }) => (title === 'build' ? [] : title.replace(/ tests$/, '').split(', ')));
  expect(PROJECTS.flatMap((project) => work([project])).sort()).toEqual(work(PROJECTS).sort());
  expect(work(PROJECTS)).toEqual(expect.arrayContaining([...PROJECTS]));
});

test.each([
  ['the installed RabbitMQ beside a container', true, undefined],
  ['RabbitMQ 4 without Docker', false, '/4'],
])('the second broker of the system tier is %s', (_, hasDocker, PATH) => {
  const steps = plan({ selection: 'system', hasDocker }).flat(2);
  const step = steps.find(({ env }) => env?.RLOG_TEST_BROKER === 'private');
  expect(step?.env?.PATH).toBe(PATH);
  expect(step?.args).toEqual(expect.arrayContaining(SECOND_BROKER_TESTS));
  expect(step?.args).not.toContain('--passWithNoTests');
});

test.each([
  [false, 'system'],
  [true, 'all'],
])('the selection compose (filtered: %s) runs only acceptance tests, of the tier %s', (isFiltered, tier) => {
  const steps = plan({ selection: 'compose', isFiltered }).flat(2);
  expect(steps.map(({ title, env }) => [title, env?.RLOG_TEST_TIER])).toEqual([['compose tests', tier]]);
});

test.each(['system', 'integration'] as const)('the chaos run of %s has promotable nodes', (selection) => {
  const titles = plan({ selection })
    .flat(2)
    .map(({ title }) => title);
  expect(titles.filter((title) => title.includes('chaos'))).toEqual([expect.stringContaining('--equal')]);
});

test('the two tiers of CI run every linter', () => {
  const titles = [plan({}), plan({ selection: 'system' })].flat(3).map(({ title }) => title);
  expect(titles).toEqual(expect.arrayContaining(['biome', 'oxlint', 'oxlint with types']));
});

test('the release tier runs quorum queues and the files that CI leaves out, with no fresh seed', () => {
  const [, ...steps] = plan({ selection: 'release' }).flat(2);
  expect(steps.map(({ args, env }) => [args[2], env])).toEqual([
    ['pure', { RLOG_TEST_TIER: 'release' }],
    ['integration', { RLOG_TEST_TIER: 'all', RLOG_TEST_BROKER: 'private', RLOG_TEST_QUEUE_TYPE: 'quorum' }],
    ['compose', { RLOG_TEST_TIER: 'release' }],
    ['hosts', { RLOG_TEST_TIER: 'release' }],
  ]);
});
