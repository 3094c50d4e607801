/** Starts a promotable node: reads its settings, creates its logger, and runs it in its first role. */
import type { ProcessHandle, RunningService } from '#process/lifecycle';
import { createLogger, logEvent } from '#process/logger';
import { type FirstRole, readPromotableSettings } from './config';
import { PromotableNode } from './node';

/**
 * Returns the running node, which the caller can stop. Rejects with a `ConfigError` if a setting is invalid,
 * and with another error if the store or the port cannot be opened.
 * @param first the role that the node tries first
 */
export async function openPromotable(handle: ProcessHandle, first: FirstRole): Promise<RunningService> {
  const settings = readPromotableSettings(first);
  const { nodeId: node, logLevel: level, misspelt } = settings[first];
  const logger = createLogger({ level, node });
  handle.useLogger(logger);
  for (const fault of misspelt) logEvent(logger, 'warn', 'settings.ignored', fault);
  for (const warning of settings[first].warnings) logEvent(logger, 'warn', 'settings.suspicious', warning);
  if (settings.master.defaultWriteConcern === 'all') logEvent(logger, 'warn', 'settings.waits-for-all');
  const promotable = new PromotableNode({ settings, first, handle, logger });
  await promotable.start();
  return promotable;
}
