import { LogDeclaration } from '#master/core/election/log-declaration';

/** A declaration after one session of a leadership whose first configuration is not durable yet. */
function inSession(isBrokerFresh: boolean): LogDeclaration {
  const declaration = new LogDeclaration();
  declaration.recordSession(isBrokerFresh, false);
  return declaration;
}

test('before any leadership nothing is to be declared', () => {
  const declaration = new LogDeclaration();
  expect([declaration.isDone, declaration.take()]).toEqual([true, false]);
});

test.each<[what: string, isDue: boolean, given: { isBrokerFresh: boolean; isBootstrap: boolean }]>([
  ['a log is bootstrapped on a fresh broker', true, { isBrokerFresh: true, isBootstrap: true }],
  ['a log is bootstrapped where the broker knows of an older one', true, { isBrokerFresh: false, isBootstrap: true }],
  ['a leader finds a broker that has lost its memory', true, { isBrokerFresh: true, isBootstrap: false }],
  ['a leader finds a broker that knows of the log', false, { isBrokerFresh: false, isBootstrap: false }],
])('when %s, the exchange is to be declared: %s', (_, isDue, { isBrokerFresh, isBootstrap }) => {
  const declaration = inSession(isBrokerFresh);
  declaration.recordLeadership(isBootstrap);
  expect([declaration.isDone, declaration.take()]).toEqual([!isDue, isDue]);
});

test('the log is declared once, and the master leads only after the confirmation', () => {
  const declaration = inSession(true);
  declaration.recordLeadership(true);
  expect([declaration.take(), declaration.take()]).toEqual([true, false]);
  expect([declaration.isDone, declaration.isBrokerFresh]).toEqual([false, true]);
  declaration.recordConfirmed();
  expect([declaration.isDone, declaration.isBrokerFresh]).toEqual([true, false]);
});

test('after the confirmation the next leadership has nothing to declare', () => {
  const declaration = inSession(true);
  declaration.recordLeadership(true);
  declaration.take();
  declaration.recordConfirmed();
  declaration.recordLeadership(false);
  expect([declaration.isDone, declaration.take()]).toEqual([true, false]);
});

test('a connection that is lost before the configuration is durable leaves the declaration due', () => {
  const declaration = inSession(true);
  declaration.recordLeadership(true);
  declaration.recordSession(true, false);
  expect([declaration.isDone, declaration.take()]).toEqual([false, true]);
});

test('a session of a bootstrapped leadership has declared the exchange itself, whatever was due or unconfirmed', () => {
  for (const wasTaken of [false, true]) {
    const declaration = inSession(true);
    declaration.recordLeadership(true);
    if (wasTaken) declaration.take();
    declaration.recordSession(true, true);
    expect([declaration.isDone, declaration.isBrokerFresh, declaration.take()]).toEqual([true, false, false]);
  }
});
