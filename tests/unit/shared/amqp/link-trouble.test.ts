import { LinkTrouble } from '#amqp/link-trouble';

const [ONE, TWO, THREE] = ['one', 'two', 'three'].map((host) => `amqp://user:secret@${host}`);
const refused = (host) => ({ text: `${host}: ECONNREFUSED`, wasConnected: false });

test('a broker that blocks declarations stays named beside the dead ones', () => {
  const trouble = new LinkTrouble();
  trouble.recordSlow(ONE, 'declare queue q');
  expect(trouble.text).toMatch(/^amqp:\/\/one does not answer \(declare queue q\).*majority/);
  trouble.recordFailure(TWO, refused('two'));
  trouble.recordFailure(THREE, refused('three'));
  trouble.recordConnected(ONE);
  expect(trouble.text).toMatch(/one does not answer.*; two: ECONNREFUSED; three: ECONNREFUSED$/);
});

test('dead brokers are forgotten once another one accepts the connection', () => {
  const trouble = new LinkTrouble();
  trouble.recordFailure(ONE, refused('one'));
  trouble.recordConnected(TWO);
  expect(trouble.text).toBeNull();
});

test('a broker that has reported its alarm is not suspected of a lost majority', () => {
  const trouble = new LinkTrouble();
  trouble.recordSlow(ONE, 'declare queue q', true);
  expect(trouble.text).toMatch(/alarm blocks this connection$/);
});
