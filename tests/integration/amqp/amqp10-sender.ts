/**
 * Publishes one message over AMQP 1.0, which RabbitMQ 4 serves on its AMQP port. Only the frames of
 * a successful publish are implemented (AMQP 1.0, parts 2, 3 and 5).
 */
import { on } from 'node:events';
import { connect } from 'node:net';
import { hex, joined, longString, shortString, uint32 } from './raw-message';

const [NULL, FALSE, ZERO] = [hex('40'), hex('42'), hex('43')];
const CODES = { flow: '13', accepted: '24', saslOutcome: '44' };

export const utf8 = (text: string): Buffer => joined(hex('b1'), longString(text));
const binary = (bytes: string): Buffer => joined(hex('b0'), longString(bytes));
const uint = (value: number): Buffer => joined(hex('70'), uint32(value));
const described = (code: string, value: Buffer): Buffer => joined(hex(`0053${code}`), value);
const compound = (type: string, items: readonly Buffer[]): Buffer =>
  joined(hex(type), longString(joined(uint32(items.length), ...items)));
const list = (code: string, ...items: readonly Buffer[]): Buffer => described(code, compound('d0', items));
const frame = (type: string, body: Buffer): Buffer => joined(uint32(body.length + 8), hex(`02${type}0000`), body);

/**
 * Resolves when the queue has the message, whose body is its id.
 * @param property the encoded value of its only application property
 */
export async function publishOverAmqp10(
  { url, queue }: { readonly url: string; readonly queue: string },
  id: string,
  property: Buffer,
): Promise<void> {
  const { hostname, port, username, password } = new URL(url);
  const socket = connect({ host: hostname, port: Number(port), noDelay: true });
  const chunks = on(socket, 'data', { signal: AbortSignal.timeout(15_000), close: ['close'] });
  const exchange = async (sent: Buffer, awaited: keyof typeof CODES) => {
    socket.write(sent);
    for (let received = joined(); !received.includes(hex(`0053${CODES[awaited]}`));) {
      const { done, value } = await chunks.next();
      if (done) throw new Error(`the broker closed the connection before ${awaited}`);
      received = joined(received, value[0]);
    }
  };
  const login = list('41', joined(hex('a3'), shortString('PLAIN')), binary(`\0${username}\0${password}`));
  const [source, target] = [list('28'), list('29', utf8(`/queues/${queue}`))];
  const opening = [
    list('10', utf8('test')),
    list('11', NULL, ZERO, uint(100), uint(100)),
    list('12', utf8('sender'), ZERO, FALSE, hex('5000'), NULL, source, target, NULL, NULL, ZERO),
  ];
  const transfer = joined(
    list('14', ZERO, ZERO, binary('tag'), ZERO, FALSE),
    list('73', utf8(id)),
    described('74', compound('d1', [utf8('property'), property])),
    described('75', binary(id)),
  );
  try {
    await exchange(joined('AMQP', hex('03010000'), frame('01', login)), 'saslOutcome');
    await exchange(joined('AMQP', hex('00010000'), ...opening.map((body) => frame('00', body))), 'flow');
    await exchange(frame('00', transfer), 'accepted');
  } finally {
    socket.destroy();
  }
}
