/** Starts a node with a fixed role: reads its settings, and creates its logger and its host. */
import { steadyHeapGrowth } from '#process/heap';
import type { ProcessHandle, RunningService } from '#process/lifecycle';
import { createLogger, logEvent } from '#process/logger';
import type { NodeSettings } from '#process/node-settings';
import { NodeHost } from './host/host';
import type { MeasuredNode, Role } from './role';

/**
 * Starts the node, and resolves with the service that stops it. Rejects with a `ConfigError` for invalid
 * settings, and also if the store or the port cannot be opened.
 */
export async function openNode<Settings extends NodeSettings, RoleNode extends MeasuredNode>(
  handle: ProcessHandle,
  { role, readSettings, createNode, createApp }: Role<Settings, RoleNode>,
): Promise<RunningService> {
  const settings = readSettings();
  const logger = createLogger({ level: settings.logLevel, node: settings.nodeId, role });
  handle.useLogger(logger);
  for (const fault of settings.misspelt) logEvent(logger, 'warn', 'settings.ignored', fault);
  for (const warning of settings.warnings) logEvent(logger, 'warn', 'settings.suspicious', warning);
  steadyHeapGrowth(role);
  const host = new NodeHost(settings, handle, logger);
  await host.start({
    logger,
    create(shared, ending) {
      const context = { ...shared, settings };
      const node = createNode(context);
      return { node, app: createApp(node, context, ending) };
    },
  });
  return host;
}
