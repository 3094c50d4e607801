/**
 * Launches a log with a unique name, on free ports and in a temporary folder. `startLog` (start-log.ts) and
 * the demo (packages/demo/play.ts) both use it.
 */
import { randomUUID } from 'node:crypto';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { OwnBroker } from '#launcher/broker/own-broker';
import { provideBroker } from '#launcher/broker/provide';
import { Launcher } from '#launcher/launcher';
import { checkNodes, planNodes } from '#launcher/node-plan';
import { type LauncherSettings, needsCredential, readLauncherSettings } from '#launcher/options';
import { deleteBrokerObjects } from './broker-objects';
import type { Cleanup } from './cleanup';
import { freePortRow } from './free-port-row';

/**
 * The options of `launchLog`. `LogOptions` (start-log.ts) describes `secondaries`, `equal`, `amqpUrl` and
 * `env`.
 */
export interface LaunchOptions {
  readonly secondaries?: number | undefined;
  readonly equal?: boolean | undefined;
  readonly amqpUrl?: string | undefined;
  readonly env?: Readonly<Record<string, string>> | undefined;
  /** The names of the secondaries that stay down until they are started by name. */
  readonly absent?: readonly string[];
  /** A signal that interrupts the launch. */
  readonly signal?: AbortSignal;
}

export interface LaunchedLog {
  readonly launcher: Launcher;
  readonly settings: LauncherSettings;
  readonly amqpUrl: string;
}

/**
 * Starts the nodes, and a broker if none is given. Resolves when the launcher has printed its table of nodes.
 * @param say receives the launcher's output
 * @param cleanup receives a teardown step for everything that was started, even if the launch fails
 */
export async function launchLog(
  options: LaunchOptions,
  say: (text: string) => void,
  cleanup: Cleanup,
): Promise<LaunchedLog> {
  const dataDir = await mkdtemp(join(tmpdir(), 'replicated-log-'));
  cleanup.add(() => rm(dataDir, { recursive: true, force: true }));
  const wanted = settingsOf(options, dataDir);
  checkNodes(wanted, null);
  const env = { ...process.env, AMQP_URL: options.amqpUrl ?? process.env.AMQP_URL };
  const broker = await provideBroker({ name: 'rlog-testing', env, log: say, isProtected: needsCredential(wanted) });
  cleanup.add(() => broker.stop());
  const { amqpUrl, management } = broker;
  const environment = { ...wanted.environment, AMQP_URL: amqpUrl, MANAGEMENT_URL: management };
  const reservation = new AbortController();
  cleanup.add(async () => reservation.abort());
  const port = await freePortRow(planNodes(wanted).length, reservation.signal);
  const settings = { ...wanted, environment, port };
  if (!(broker instanceof OwnBroker)) cleanup.add(() => deleteBrokerObjects(amqpUrl, settings));
  const end = new AbortController();
  const interrupted = AbortSignal.any([end.signal, options.signal ?? end.signal]);
  // The launcher stores in `busy` the work that a process exit must wait for. Nothing here reads it.
  const launcher = new Launcher(settings, { busy: Promise.resolve(), interrupted }, say);
  cleanup.add(() => {
    end.abort();
    return launcher.stop();
  });
  await launcher.start(options.absent);
  return { launcher, settings, amqpUrl };
}

function settingsOf({ secondaries = 2, equal = false, env = {} }: LaunchOptions, dataDir: string): LauncherSettings {
  const args = ['--data', dataDir, '--secondaries', `${secondaries}`];
  const LOG_NAME = `test-${randomUUID().slice(0, 8)}`;
  const environment = { LOG_NAME, ...env };
  // The settings are null only for --help, which is never among the arguments.
  return readLauncherSettings(equal ? [...args, '--equal'] : args, environment) as LauncherSettings;
}
