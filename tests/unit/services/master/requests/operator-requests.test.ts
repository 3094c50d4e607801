import type { MasterEvent } from '#master/core/events';
import { OperatorRequests } from '#master/requests/operator-requests';
import { PendingRequests } from '#master/requests/pending-requests';

function operators(isConfirmed: boolean) {
  const events: MasterEvent[] = [];
  const pending = new PendingRequests((event) => events.push(event));
  return { requests: new OperatorRequests(pending, async () => isConfirmed), pending, events };
}

it('a force goes to the machine once the broker has confirmed the lock', async () => {
  const { requests, pending, events } = operators(true);
  const asked = requests.force('best');
  await Promise.resolve();
  expect(events).toEqual([expect.objectContaining({ type: 'force', request: 1, begin: 'best' })]);
  const plan = { state: 'ready', plan: 'a', from: 'master', lastSeq: 3, detail: 'It begins.' } as const;
  pending.reply({ do: 'reply', to: 'force', request: 1, reply: plan });
  expect(await asked).toBe(plan);
});

it.each(['best', 'new'] as const)(
  'nothing is forced (%s) while the broker does not confirm the lock',
  async (begin) => {
    const { requests, events } = operators(false);
    expect(await requests.force(begin)).toMatchObject({ state: 'listening', from: null });
    expect(events).toEqual([]);
  },
);
