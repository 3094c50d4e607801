/** Defines the master's role: its settings, its parts and its HTTP adapter. */
import type { Role } from '#node/role';
import { createMaster, type MasterNode } from './compose';
import { type MasterSettings, readMasterSettings } from './config';
import { createMasterApp } from './http/app';

export const MASTER: Role<MasterSettings, MasterNode> = {
  role: 'master',
  readSettings: readMasterSettings,
  createNode: createMaster,
  createApp: (master, { settings, logger, metrics }, stopping) =>
    createMasterApp({ master, logger, stopping, metrics, settings }),
};
