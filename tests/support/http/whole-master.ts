/** Serves a whole master without a broker for each test of a file, which must mock `#master/broker/master-broker`. */
import pino from 'pino';
import { createMaster, type MasterNode } from '#master/compose';
import { readMasterSettings } from '#master/config';
import { MemoryLogStore } from '#storage/memory';
import { eventually } from '../eventually';
import type { HttpService } from './http-service';
import { serveMaster } from './master-service';

/** Returns a function that gives the service of the running test. */
export function wholeMasterForEachTest(): () => HttpService {
  let node: MasterNode;
  let service: HttpService;
  beforeEach(async () => {
    const fail = (error: unknown): never => {
      throw error;
    };
    const settings = readMasterSettings({ SECONDARIES: '', QUORUM_APPEND: 'false' });
    const logger = pino({ level: 'silent' });
    node = createMaster({ settings, store: new MemoryLogStore(), logger, fail, restart: fail });
    node.start('http://localhost:8000');
    service = await serveMaster(node, { defaultWriteConcern: 1, messageBytesMax: 1_000, bodyBytesMax: 2 ** 20 });
    await eventually('it takes appends', () => expect(node.readiness()).toEqual({ ready: true }));
  });
  afterEach(async () => {
    node.release();
    await service.stop();
    await node.stop();
  });
  return () => service;
}
