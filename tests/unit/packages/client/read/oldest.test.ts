import { RlogClient } from '#client/client';

test('a read from the oldest version ends if retention overtakes every attempt', async () => {
  let firstVersion = 1;
  const fetch = async () => {
    firstVersion += 1;
    if (firstVersion > 100) throw new Error('it does not end');
    return Response.json({ type: '/problems/trimmed', firstVersion }, { status: 410 });
  };
  const read = new RlogClient({ urls: ['log'], fetch, retryMs: 0 }).read({ stream: 's', fromVersion: 'oldest' });
  await expect(read.next()).rejects.toMatchObject({ kind: 'trimmed', problem: { firstVersion: 11 } });
});
