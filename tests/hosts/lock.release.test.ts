import { testOnHosts } from './on-hosts';

for (const AMQP_CONNECTIONS of ['2', '1']) {
  const name = `an alarm gives a standby no lock beside a fallback name, with AMQP_CONNECTIONS=${AMQP_CONNECTIONS}`;
  testOnHosts(name, async (hosts) => {
    expect(await hosts.call('raiseAlarmBesideFallback', { AMQP_CONNECTIONS })).toEqual({
      lockHolders: ['host1'],
      depositions: 0,
      warningInAlarm: expect.stringContaining('cannot tell whether another process has the lock'),
      warningAfterwards: '',
    });
  });
}
