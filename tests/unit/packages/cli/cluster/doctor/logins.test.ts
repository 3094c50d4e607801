import { metricIn } from '#cli/cluster/doctor/examine';
import { judgeLogins } from '#cli/cluster/doctor/logins';
import { readMasterSettings } from '#master/config';
import { MetricsPage } from '#node/metrics/page';
import { MemoryLogStore } from '#storage/memory';
import { FakeLogReader } from '#tests/support/fakes/log-reader';

const OWN = 'amqp://rlog:s3cret@broker';

test.each([
  [{ API_TOKEN: 't', AMQP_URL: 'amqp://rlog:rlog@broker' }, 1],
  [{ READ_TOKEN: 't', AMQP_URL: `${OWN},amqp://broker` }, 1],
  [{ API_TOKEN: 't', AMQP_URL: OWN, MANAGEMENT_URL: 'http://monitor:monitor@broker' }, 1],
  [{ API_TOKEN: 't', AMQP_URL: OWN, MANAGEMENT_URL: 'http://broker' }, 0],
  [{ AMQP_URL: 'amqp://rlog:rlog@broker' }, null],
])('a node with %j reports the default login as %j', async (env, expected) => {
  const settings = readMasterSettings(env);
  const page = new MetricsPage(settings);
  const node = { reader: new FakeLogReader(), readings: async () => ({}) };
  page.show({ settings, store: new MemoryLogStore(), node });
  expect(metricIn(await page.text(), 'rlog_broker_default_login')).toBe(expected);
});

test.each([
  [{ hasDefaultLogin: true }, [], ['warning']],
  [{ hasDefaultLogin: false }, [OWN], []],
  [{ hasDefaultLogin: false }, ['amqp://rlog:rlog@broker'], ['warning']],
  [{ isDenied: true }, ['amqp://rlog:rlog@broker'], ['warning']],
  [{}, ['amqp://rlog:rlog@broker'], []],
])('the doctor judges the node %j and the URLs %j as %j', (node, urls, results) => {
  expect(judgeLogins([{ name: 'a', ...node }], urls).map(({ result }) => result)).toEqual(results);
});
