import { type LogOptions, startLog } from '#testing/start-log';

test.each<[given: unknown, complaint: string]>([
  [{ secondarys: 1 }, 'startLog has no option secondarys; it has secondaries, equal, amqpUrl, env, onOutput'],
  [1, 'startLog takes its options as an object, not 1'],
])('of %j no other log is made than was meant', async (given, complaint) => {
  await expect(startLog(given as LogOptions)).rejects.toEqual(new TypeError(complaint));
});
