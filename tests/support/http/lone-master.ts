/** A whole master in this process, to which no secondary answers. Its test file mocks the broker with `confirming-broker`. */
import pino from 'pino';
import { createMaster } from '#master/compose';
import { readMasterSettings } from '#master/config';
import { MemoryLogStore } from '#storage/memory';
import { CrashingFileSystem } from '#tests/unit/shared/storage/disk/crashing-file-system';
import { storeOn } from '#tests/unit/shared/storage/disk/disk-harness';
import { eventually } from '../eventually';
import { serveMaster } from './master-service';

/** A store that can be trimmed. Its files are in memory. */
export const trimmableStore = () =>
  storeOn(CrashingFileSystem.empty(), { segmentBytes: 2 ** 20, cacheBytes: 2 ** 20, memtableSize: 4_096 });

export async function startLoneMaster(env = { SECONDARIES: '' }, { store = new MemoryLogStore(), ...limits } = {}) {
  const settings = readMasterSettings(env);
  const fail = (error) => {
    throw error;
  };
  const logger = pino({ level: 'silent' });
  const node = createMaster({ settings, store, logger, fail, restart: fail });
  node.start('http://localhost:8000');
  const service = await serveMaster(node, {
    defaultWriteConcern: 1,
    messageBytesMax: 2_000,
    bodyBytesMax: 2 ** 16,
    tokens: settings.http.tokens,
    grants: settings.http.grants,
    ...limits,
  });
  await eventually('it takes appends', () => expect(node.readiness()).toEqual({ ready: true }));
  const stop = async () => {
    node.release();
    await service.stop();
    await node.stop();
  };
  return { url: service.url, node, settings, store, stop };
}
