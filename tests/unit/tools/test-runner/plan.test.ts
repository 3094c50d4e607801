import { type PlanRequest, planOf, RABBITMQ_4_TEST } from '#tools/test-runner/plan';

const plan = (request: Partial<PlanRequest>) =>
  planOf({
    selection: undefined,
    jestArgs: [],
    isFiltered: false,
    hasDocker: true,
    rabbitmq4Path: '/4',
    freshSeed: 1,
    ...request,
  });

test.each([
  ['system', ['system']],
  ['long', ['all']],
  ['integration', []],
  [undefined, []],
] as const)('the selection %s runs the host tests of the tiers %j, with nothing beside them', (selection, tiers) => {
  const stages = plan({ selection }).map((stage) => stage.flat());
  const withHosts = stages.filter((steps) => steps.some(({ args }) => args.includes('hosts')));
  expect(withHosts.flat().map(({ env }) => env?.RLOG_TEST_TIER)).toEqual(tiers);
});

test('the system tier runs nothing beside its integration tests', () => {
  const stages = plan({ selection: 'system' }).map((stage) => stage.flat().map(({ title }) => title));
  expect(stages).toContainEqual(['integration tests']);
});

test('the system tier runs odd input on a private RabbitMQ 4, and fails if that file is gone', () => {
  const steps = plan({ selection: 'system' }).flat(2);
  const step = steps.find(({ args }) => args.includes(RABBITMQ_4_TEST));
  expect(step?.env).toMatchObject({ PATH: '/4', RLOG_TEST_BROKER: 'private' });
  expect(step?.args).not.toContain('--passWithNoTests');
});

test('the two tiers of CI run every linter', () => {
  const titles = [plan({}), plan({ selection: 'system' })].flat(3).map(({ title }) => title);
  expect(titles).toEqual(expect.arrayContaining(['biome', 'eslint', 'oxlint']));
});

test('the long tier runs every project without leaving out a file', () => {
  const steps = plan({ selection: 'long' }).flat(2);
  const projects = steps.filter(({ env }) => env?.RLOG_TEST_TIER === 'all').map(({ args }) => args[2]);
  expect(projects).toEqual(['pure', 'integration', 'compose', 'hosts']);
});
