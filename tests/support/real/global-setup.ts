/**
 * What all integration tests of a run share: the build that they start processes from, a broker of
 * our own on free ports, and a folder for data. All but the build is gone when the run is over.
 */
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { installServer } from '#launcher/broker/install';
import { LaunchError } from '#launcher/broker/launch-error';
import { build } from '#tools/build';
import { startTestBroker, type TestBroker } from './test-broker';

const log = (line: string) => process.stderr.write(`${line}\n`);

export default async function globalSetup(): Promise<void> {
  // Incremental. Tests of processes that are older than their source would prove nothing.
  if (!(await build())) throw new Error('the build that the integration tests start from failed, as said above');
  // Some system tests start a private node even where there is Docker.
  const noServer = process.env.RLOG_TEST_TIER === 'quick' ? undefined : await installServer({ env: process.env, log });
  if (noServer !== undefined) log(`RabbitMQ cannot be downloaded: ${noServer}`);
  process.env.RLOG_TEST_DIR = mkdtempSync(join(tmpdir(), 'rlog-test-'));
  // Every program that a test starts inherits it.
  process.env.NODE_COMPILE_CACHE = join(process.env.RLOG_TEST_DIR, 'compile-cache');
  const broker = await provide();
  process.stderr.write(`Integration tests use ${broker.describe()}\n`);
  process.env.RLOG_TEST_AMQP_URL = broker.amqpUrl;
  if (broker.management !== undefined) process.env.RLOG_TEST_MANAGEMENT_URL = broker.management;
  (globalThis as { rlogTestBroker?: unknown }).rlogTestBroker = broker;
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
