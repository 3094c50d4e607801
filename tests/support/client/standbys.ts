/** Consumers with `standby`. */
import { RlogClient } from '#client/index';
import { eventually } from '../eventually';
import { copyTo, type Target, toolsFor } from './target';

export function standbys(target: Target) {
  const { fill, stored, running } = toolsFor(target);
  const isActive = (consumer) => eventually('it is active', () => expect(consumer.position).not.toBeNull());

  it('waits without writing, sees the other one catch up, and takes over after its stop', async () => {
    const options = { stream: 'relieved' };
    const active = running(target.log.consume('reliever', options, copyTo('relieved-out')));
    await active.caughtUp();
    const handler = jest.fn(copyTo('relieved-out'));
    const standby = running(target.log.consume('reliever', { ...options, standby: true }, handler));
    await fill('relieved', 'a');
    await standby.caughtUp();
    expect([await stored('relieved-out'), standby.position]).toEqual([['a'], null]);
    expect(await stored('reliever')).toHaveLength(2);
    expect(handler).not.toHaveBeenCalled();
    await active.stop();
    await fill('relieved', 'b');
    await standby.caughtUp();
    expect([await stored('relieved-out'), handler.mock.calls.length]).toEqual([['a', 'b'], 1]);
  });

  it('waits again when it is fenced, and continues at the stored position', async () => {
    await fill('rewound', 'a');
    const consumer = running(
      target.log.consume('rewinder', { stream: 'rewound', standby: true }, copyTo('rewound-out')),
    );
    await consumer.caughtUp();
    await target.log.append('{"stream":"rewound"}', { stream: 'rewinder', position: 0, expectedVersion: 2 });
    await eventually('it has started over', async () => expect(await stored('rewound-out')).toEqual(['a', 'a']));
  });

  it('has not caught up after a rewind until the entries are handled again', async () => {
    await fill('redone', 'a');
    const start = () =>
      running(target.log.consume('redoer', { stream: 'redone', standby: true }, copyTo('redone-out')));
    const active = start();
    await active.caughtUp();
    const standby = start();
    await standby.caughtUp();
    await target.log.append('{"stream":"redone"}', {
      stream: 'redoer',
      position: 0,
      expectedVersion: 2,
      w: 'majority',
    });
    const outputs = [active, standby].map((each) => each.caughtUp().then(() => stored('redone-out')));
    expect(await Promise.all(outputs)).toEqual([[...'aa'], [...'aa']]);
  });

  it('outlasts an outage while it waits', async () => {
    const active = running(target.log.consume('outlaster', { stream: 'outlasted' }, () => undefined));
    await isActive(active);
    let claims = 0;
    let isOver = false;
    const failing: typeof fetch = async (url, init) =>
      String(url).includes('/leases/') && claims++ > 0 && !isOver
        ? new Response('', { status: 503 })
        : fetch(url, init);
    const client = new RlogClient({ urls: [await target.masterUrl()], fetch: failing, retryMs: 0 });
    const standby = running(client.consume('outlaster', { stream: 'outlasted', standby: true }, () => undefined));
    await eventually('a claim has failed', () => expect(claims).toBeGreaterThan(1));
    await active.stop();
    isOver = true;
    await Promise.race([isActive(standby), standby.done]);
  });

  it('stops at once while it waits, and fails at once with another input', async () => {
    await fill('guarded', 'a');
    const active = running(target.log.consume('guard', { stream: 'guarded', standby: true }, () => undefined));
    await active.caughtUp();
    await target.log.consume('guard', { stream: 'guarded', standby: true }, () => undefined).stop();
    const wider = target.log.consume('guard', { prefix: 'guarded', standby: true }, () => undefined);
    await expect(wider.done).rejects.toMatchObject({ reason: 'other-input' });
    await active.stop();
  });
}
