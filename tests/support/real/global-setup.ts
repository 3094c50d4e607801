/**
 * What all integration tests of a run share: the build that they start processes from, a broker of
 * our own on free ports, and a folder for data. All but the build is gone when the run is over.
 */
import { execFileSync } from 'node:child_process';
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { installServer } from '#launcher/broker/install';
import { LaunchError } from '#launcher/broker/launch-error';
import { build, ROOT } from '#tools/build';
import { startTestBroker, type TestBroker } from './test-broker';

const log = (line: string) => process.stderr.write(`${line}\n`);

export default async function globalSetup(): Promise<void> {
  // Incremental. Tests of processes that are older than their source would prove nothing.
  if (!(await build())) throw new Error('the build that the integration tests start from failed, as said above');
  // Some system tests start a private node even where there is Docker.
  const noServer = process.env.RLOG_TEST_TIER === 'quick' ? undefined : await installServer({ env: process.env, log });
  if (noServer !== undefined) log(`RabbitMQ cannot be downloaded: ${noServer}`);
  process.env.RLOG_TEST_DIR = mkdtempSync(join(tmpdir(), 'rlog-test-'));
  process.env.RLOG_TEST_COMPILE_CACHE = fillCompileCache(process.env.RLOG_TEST_DIR);
  const broker = await provide();
  process.stderr.write(`Integration tests use ${broker.describe()}\n`);
  process.env.RLOG_TEST_AMQP_URL = broker.amqpUrl;
  if (broker.management !== undefined) process.env.RLOG_TEST_MANAGEMENT_URL = broker.management;
  (globalThis as { rlogTestBroker?: unknown }).rlogTestBroker = broker;
}

/** Returns the file of compile-cache.js. */
function fillCompileCache(folder: string): string {
  const file = join(folder, 'compile-cache');
  const env = { RLOG_TEST_COMPILE_CACHE: file, RLOG_TEST_FILL_CACHE: '1', NODE_ID: 'node' };
  for (const role of ['master', 'secondary']) {
    const program = [join(ROOT, 'dist/services', role, 'main.js'), '--print-config'];
    execFileSync(process.execPath, ['--require', join(__dirname, 'compile-cache.js'), ...program], { env });
  }
  return file;
}

async function provide(): Promise<TestBroker> {
  try {
    return await startTestBroker(log);
  } catch (error) {
    if (error instanceof LaunchError && error.code === 'no-way')
      error.message += '\nTests ignore AMQP_URL: set RLOG_TEST_BROKER_URL instead. `npm test -- unit` needs no broker.';
    throw error;
  }
}
