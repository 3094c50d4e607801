/**
 * Plays the first step of the demo, which needs no cluster: it runs the echo server and its client as
 * processes.
 */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { retry } from '#launcher/broker/retry';
import { fieldsOf, type LogLine } from '#launcher/log-line';
import type { Screen } from './screen';
import { check, WAIT_MS_MAX } from './stage';
import type { Requirement } from './steps';

export const ECHO: Requirement = {
  id: 'echo',
  title: 'Echo',
  iteration: 0,
  asks: 'An echo client gets its text back.',
};

const TEXT = 'Hello, log';
const SERVER = join(__dirname, '../../services/echo/server.js');
const CLIENT = join(__dirname, '../../services/echo/client.js');
const END_WITH_PARENT = join(__dirname, '../launcher/broker/leash/end-with-parent.js');

/** Runs the step. Rejects with an `Error` that says what went wrong, or because the signal has aborted. */
export async function playEcho(screen: Screen, signal: AbortSignal): Promise<void> {
  // `END_WITH_PARENT` stops the server when the IPC channel closes, so the server cannot outlive a killed
  // demo.
  const server = spawn(process.execPath, ['--require', END_WITH_PARENT, SERVER], {
    env: { HTTP_PORT: '0' },
    stdio: ['ignore', 'pipe', 'inherit', 'ipc'],
  });
  const closed = once(server, 'close');
  let written = '';
  server.stdout?.setEncoding('utf8').on('data', (text: string) => {
    written += text;
  });
  const logged = (event: string): Promise<LogLine> =>
    retry(async () => lineOf(written, event), { boundMs: WAIT_MS_MAX, everyMs: 20, signal });
  try {
    const options = { env: { ECHO_URL: String((await logged('http.listening')).url) }, signal, timeout: WAIT_MS_MAX };
    screen.request('echo', `POST /echo ${JSON.stringify({ message: TEXT })}`);
    const { stdout, stderr } = await promisify(execFile)(process.execPath, [CLIENT, TEXT], options);
    const response = lineOf(stderr, 'echo.response');
    screen.answer(Number(response.status), Number(response.elapsedMs), stdout.trimEnd());
    const { requestId: _, ...answered } = await logged('echo.answered');
    screen.logs([
      { ...lineOf(stderr, 'echo.request'), node: 'client' },
      { ...answered, node: 'server' },
    ]);
    check(stdout === `${TEXT}\n`, `the echo client printed ${JSON.stringify(stdout)}`);
  } finally {
    server.kill();
    await closed;
  }
}

/** Returns the first log line in `text` that has this event, and throws if there is none. */
function lineOf(text: string, event: string): LogLine {
  const lines = text.split('\n').flatMap((each) => fieldsOf(each) ?? []);
  const line = lines.find((each) => each.event === event);
  if (line === undefined) throw new Error(`${event} was not logged: ${text}`);
  return line;
}
