/** Defines the secondary's role: its settings, its parts and its HTTP adapter. */
import type { Role } from '#node/role';
import { createSecondary, type SecondaryNode } from './compose';
import { readSecondarySettings, type SecondarySettings } from './config';
import { createSecondaryApp } from './http/app';

export const SECONDARY: Role<SecondarySettings, SecondaryNode> = {
  role: 'secondary',
  readSettings: readSecondarySettings,
  createNode: createSecondary,
  createApp: (secondary, { settings, logger, metrics }, stopping) =>
    createSecondaryApp({ secondary, logger, stopping, metrics, settings }),
};
