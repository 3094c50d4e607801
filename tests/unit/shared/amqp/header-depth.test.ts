/** Runs amqplib's own frame decoder, so an upgrade that changes the wrapped method fails here. */
import { dirname, join } from 'node:path';
import { PassThrough } from 'node:stream';
import { limitHeaderDepth } from '#amqp/header-depth';
import { headerFaults } from '#master/broker/appends/entry-headers';

const lib = (name: string) => require(join(dirname(require.resolve('amqplib')), 'lib', name));

/** amqplib cannot encode deep arrays, so a byte array of the same size is overwritten. */
function frameWithArrays(depth: number): Buffer {
  const { encodeProperties, BasicProperties } = lib('defs.js');
  const headers = { deep: Buffer.alloc(5 * (depth - 1)) };
  const frame: Buffer = encodeProperties(BasicProperties, 1, 0, { contentType: 'text/plain', headers, messageId: 'a' });
  for (let left = depth - 1, at = frame.indexOf('deep') + 4; left >= 0; left -= 1, at += 5) {
    frame.write('A', at);
    frame.writeUInt32BE(5 * left, at + 1);
  }
  return frame;
}

test('deep headers are a fault of their message, and the next frame is decoded', () => {
  limitHeaderDepth();
  const socket = new PassThrough();
  const connection = new (lib('connection.js').Connection)(socket);
  connection.maxFrameSize = 128 * 1024;
  const depths = [13_000, 64, 63];
  socket.write(Buffer.concat(depths.map(frameWithArrays)));
  for (const depth of depths) {
    const { fields } = connection.recvFrame();
    expect(fields).toMatchObject({ contentType: 'text/plain', messageId: 'a' });
    const faults = headerFaults(fields.headers).map(({ message }) => message);
    expect(faults).toEqual(depth < 64 ? [] : ['the headers are nested deeper than 64 levels']);
  }
});

function receiving(bytes: Buffer) {
  limitHeaderDepth();
  const socket = new PassThrough();
  socket.write(bytes);
  return new (lib('connection.js').Connection)(socket);
}

test('headers that amqplib cannot decode are a fault of their message, and the next frame is decoded', () => {
  const unknownType = frameWithArrays(1);
  unknownType.write('?', unknownType.indexOf('deep') + 4);
  const connection = receiving(Buffer.concat([unknownType, frameWithArrays(1)]));
  const { fields } = connection.recvFrame();
  expect(fields).toMatchObject({ contentType: 'text/plain', messageId: 'a' });
  expect(headerFaults(fields.headers)).toEqual([{ path: '', message: 'the headers cannot be decoded' }]);
  expect(connection.recvFrame().fields.headers).toEqual({ deep: [] });
});

test("a broken frame fails with amqplib's own error", () => {
  const frame = frameWithArrays(1);
  expect(() => receiving(frame.fill(0, frame.length - 1)).recvFrame()).toThrow('Invalid frame');
});
