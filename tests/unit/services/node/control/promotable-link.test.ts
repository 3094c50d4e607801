/** A node's return to its home broker, and a master's after a break. The test plays broker and peers. */
import { AmqpError } from '#amqp/error';
import { bodyOf, propertiesOf } from '#amqp/wire';
import { adapterOptionsOf } from '#node/broker-adapter';
import { controlOptionsOf } from '#node/control/control-link';
import { PromotableLink } from '#node/control/promotable-link';
import type { WireMessage } from '#protocol/wire/messages';
import { readSecondarySettings } from '#secondary/config';
import { PLAIN_MESSAGES } from '#tests/support/wire-messages';

const [HOME, AWAY] = ['amqp://127.0.0.1:1', 'amqp://127.0.0.1:2'];
const sample = (kind: string, fields: object = {}) =>
  ({ ...PLAIN_MESSAGES.find(({ type }) => type === kind), ...fields }) as WireMessage;

beforeEach(() => jest.useFakeTimers());
afterEach(() => jest.useRealTimers());

function awayFromHome() {
  const adapter = adapterOptionsOf(readSecondarySettings({ NODE_ID: 'b', AMQP_URL: `${HOME},${AWAY}` }));
  adapter.brokers.turnTo(AWAY);
  const link = new PromotableLink(controlOptionsOf(adapter, 1_500), { trace: jest.fn(), callbackThrew: jest.fn() });
  const isUsable = jest.fn(async () => true);
  Object.assign(link, { findHome: async () => HOME, isUsable });
  void link.returnHome({ isOpen: true, signal: new AbortController().signal, close: jest.fn() });
  const hear = (message: WireMessage): void => {
    const properties = propertiesOf(message, { node: 'a', replyTo: 'a', persistent: false, expiresMs: null });
    link.receive('inbox', { fields: { exchange: '' }, properties, content: bodyOf(message) });
  };
  /** Calls `act` four times a second for half a minute. */
  const brokerAfter = async (act: (count: number) => void): Promise<string> => {
    for (let count = 0; count < 120; count += 1) {
      act(count);
      await jest.advanceTimersByTimeAsync(250);
    }
    return adapter.brokers.current;
  };
  return { link, isUsable, hear, brokerAfter };
}

test.each<[string, (count: number) => WireMessage]>([
  ['pre-votes', () => sample('prevote')],
  ['vote requests', () => sample('claim')],
  ['a stalled master', () => sample('announce', { stalled: true })],
  ['a leadership transfer', () => sample('announce', { successor: 'c' })],
  ['a new master every second', (count) => sample('announce', { reign: `r${count >> 2}` })],
])('a node that hears %s stays until a master works', async (_, messageAt) => {
  const { hear, brokerAfter } = awayFromHome();
  expect(await brokerAfter((count) => hear(messageAt(count)))).toBe(AWAY);
  expect(await brokerAfter(() => hear(sample('announce')))).toBe(HOME);
});

test('a node stays if the master falls silent while it tries its home broker', async () => {
  const { hear, isUsable, brokerAfter } = awayFromHome();
  isUsable.mockResolvedValueOnce(false);
  expect(await brokerAfter(() => isUsable.mock.calls.length < 2 && hear(sample('announce')))).toBe(AWAY);
});

test('a master returns only while it is not stalled', async () => {
  const { link, hear, brokerAfter } = awayFromHome();
  const lead = (fields: object) => () => {
    hear(sample('heartbeat'));
    link.broadcast(sample('announce', fields));
  };
  expect(await brokerAfter(lead({ stalled: true }))).toBe(AWAY);
  expect(await brokerAfter(lead({}))).toBe(HOME);
});

test.each([
  ['a master after a short break', true, 250, 1],
  ['a master after a long break', true, 400, 0],
  ['a former master', false, 250, 0],
])('the last announcement is repeated at most once before the declarations: %s', async (_, leads, breakMs, count) => {
  const adapter = adapterOptionsOf(readSecondarySettings({ NODE_ID: 'a', AMQP_URL: HOME }));
  const options = { ...controlOptionsOf(adapter, 1_500), disconnectTimeoutMs: 375 };
  const link = new PromotableLink(options, { trace: jest.fn(), callbackThrew: jest.fn() });
  link.slot.role = { down: jest.fn(), ...(leads && { leads: { headersOf: jest.fn() } }) };
  const lost = new AmqpError('lost', { code: 'closed', blastRadius: 'connection' });
  const publish = jest.fn();
  const session = { onThrowAwayChannel: (_name, step) => step({ publish }), openEssential: () => Promise.reject(lost) };
  link.sendTo('b', sample('announce'));
  link.becomeDown(lost);
  jest.advanceTimersByTime(breakMs);
  await expect(link.setUp(session)).rejects.toBe(lost);
  await expect(link.setUp(session)).rejects.toBe(lost);
  expect(publish.mock.calls.map(([, , body]) => body)).toEqual(Array(count).fill(bodyOf(sample('announce'))));
});

test("after a reconnection, the outbox's channel sends a probe before the inbox is taken", async () => {
  const adapter = adapterOptionsOf(readSecondarySettings({ NODE_ID: 'a', AMQP_URL: HOME }));
  const link = new PromotableLink(controlOptionsOf(adapter, 1_500), { trace: jest.fn(), callbackThrew: jest.fn() });
  const lost = new AmqpError('lost', { code: 'closed', blastRadius: 'connection' });
  const channel = { declareFanout: jest.fn(), publish: jest.fn() };
  const session = { openEssential: async () => channel, retry: () => Promise.reject(lost) };
  await expect(link.setUp(session)).rejects.toBe(lost);
  expect(channel.publish).not.toHaveBeenCalled();
  jest.advanceTimersByTime(1);
  link.becomeDown(lost);
  await expect(link.setUp(session)).rejects.toBe(lost);
  expect(link.sendTo('b', sample('heartbeat'))).toBe(false);
  expect(channel.publish.mock.calls).toMatchObject([[adapter.topology.controlExchange, '', {}, { type: 'probe' }]]);
});
