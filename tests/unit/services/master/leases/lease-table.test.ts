import { LEASES_MAX, LeaseTable } from '#master/leases/lease-table';

/** Each step is `time holder action answer`, in a leadership that opened at 0. */
test.each([
  ['take displaces a holder', '0 a take granted, 1 b take granted, 2 a renew denied'],
  ['a lease lasts 3,500 ms', '5000 a claim granted, 8499 b claim denied, 8499 b renew denied, 8500 b claim granted'],
  ['a renewal extends it', '0 a take granted, 3000 a renew granted, 6499 b claim denied, 6500 b renew granted'],
  ['a denial does not', '0 a take granted, 3499 b claim denied, 3500 c claim granted'],
  ['a new master denies claims at first', '0 b claim denied, 3499 b claim denied, 3500 b claim granted'],
  ['so the former holder keeps its lease', '0 b claim denied, 3000 a renew granted, 3500 b claim denied'],
  ['a holder may repeat its claim', '0 a take granted, 1 a claim granted'],
  ['a released lease is free at once', '0 a renew granted, 1 a release true, 2 a release false, 3 b claim granted'],
  ['only its holder releases it', '0 a take granted, 1 b release false, 2 b claim denied'],
  ['releasing an unknown lease proves nothing', '0 b release false, 1 c claim denied'],
  ['an expired lease is not released', '0 a take granted, 3500 a release false'],
])('%s', (_, story) => {
  const table = new LeaseTable(0);
  const told = story.split(', ').map((step) => {
    const [at, holder, mode] = step.split(' ');
    const request = { name: 'mailer', holder, mode };
    const answer = mode === 'release' ? table.release(Number(at), request) : table.request(Number(at), request);
    return `${at} ${holder} ${mode} ${answer}`;
  });
  expect(told.join(', ')).toBe(story);
});

test('a full table renews its leases, and takes new ones when others have expired', () => {
  const table = new LeaseTable(0);
  const take = (now, name) => table.request(now, { name, holder: 'a', mode: 'take' });
  for (let at = 0; at < LEASES_MAX; at += 1) take(0, `c${at}`);
  expect([take(1, 'new'), take(3_000, 'c0'), take(3_499, 'new')]).toEqual(['full', 'granted', 'full']);
  expect(take(3_500, 'new')).toBe('granted');
  expect(table.request(3_500, { name: 'c0', holder: 'b', mode: 'renew' })).toBe('denied');
});
