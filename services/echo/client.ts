/**
 * Runs the echo client, which sends its arguments as one message and prints the answer. It logs to stderr, so
 * that stdout has only the answer. It exits with 0 after an answer, and with 69 if the server cannot be
 * reached or refuses the message.
 */

import { type ProcessHandle, runProcess } from '#process/lifecycle';
import { createLogger } from '#process/logger';
import { bypassProxyOnLoopback } from '#process/loopback-proxy';
import { readEchoClientSettings } from './config';
import { sendEcho } from './send-echo';

bypassProxyOnLoopback(process.env);
void runProcess(runEchoClient);

async function runEchoClient(handle: ProcessHandle): Promise<null> {
  const settings = readEchoClientSettings();
  const logger = createLogger({ level: settings.logLevel, node: 'echo', role: 'echo-client', to: 'stderr' });
  handle.useLogger(logger);
  const message = process.argv.slice(2).join(' ');
  const answer = await sendEcho({ url: settings.url, message, logger });
  process.stdout.write(`${answer}\n`);
  return null;
}
