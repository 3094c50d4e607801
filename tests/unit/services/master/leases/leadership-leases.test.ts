import { LeadershipLeases } from '#master/leases/leadership-leases';

test('leases end with their leadership', () => {
  const view = { phaseName: 'leader', leadership: {}, refusal: () => ({ outcome: 'refused' }) };
  const leases = new LeadershipLeases(view);
  const renew = (holder) => leases.current().request(performance.now(), { name: 'mailer', holder, mode: 'renew' });
  expect([renew('a'), renew('b')]).toEqual(['granted', 'denied']);
  view.leadership = {};
  expect(renew('b')).toBe('granted');
  view.phaseName = 'standby';
  expect(leases.current()).toEqual({ outcome: 'refused' });
});
