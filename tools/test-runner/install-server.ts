/**
 * Installs rabbitmq-server for the tests that hurt a broker of their own: .ci/run calls it, whoever has
 * one needs it not. Exit code 1: there is none, and the last line says why; those tests are then skipped.
 */
import { installServer } from '#launcher/broker/install';
import { findServer } from '#launcher/broker/private-node';

const log = (line: string) => process.stderr.write(`rabbitmq-server: ${line}\n`);

async function main(): Promise<void> {
  const { env } = process;
  if ('script' in findServer(env)) return;
  const refusal = await installServer({ env, log });
  if (refusal === undefined) return;
  log(`cannot be installed: ${refusal}`);
  process.exitCode = 1;
}

void main();
