/** A whole master in this process, to which no secondary answers. Its test file mocks the broker with `confirming-broker`. */
import pino from 'pino';
import { createMaster } from '#master/compose';
import { readMasterSettings } from '#master/config';
import { MemoryLogStore } from '#storage/memory';
import { eventually } from '../eventually';
import { serveMaster } from './master-service';

export async function startLoneMaster(env = { SECONDARIES: '' }) {
  const settings = readMasterSettings(env);
  const fail = (error) => {
    throw error;
  };
  const logger = pino({ level: 'silent' });
  const node = createMaster({ settings, store: new MemoryLogStore(), logger, fail, restart: fail });
  node.start('http://localhost:8000');
  const service = await serveMaster(node, { defaultWriteConcern: 1, messageBytesMax: 2_000, bodyBytesMax: 2 ** 16 });
  await eventually('it takes appends', () => expect(node.readiness()).toEqual({ ready: true }));
  const stop = async () => {
    node.release();
    await service.stop();
    await node.stop();
  };
  return { url: service.url, node, stop };
}
