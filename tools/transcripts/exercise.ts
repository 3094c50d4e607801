/** The transcripts of the exercise in docs/tutorial.md: the steps of `npm run demo`, typed into a shell. */
import { createRequire } from 'node:module';
import { join } from 'node:path';
import type { Action, Actor, Answer, Request } from '#demo/actor';
import { STEPS } from '#demo/steps';
import { provideBroker } from '#launcher/broker/provide';
import { compact, type LogLine } from '#launcher/log-line';
import type { Node } from '#launcher/node';
import { type Place, run, Terminal } from './terminal';

const PORT = 8000;
/** The tutorial has its reader define them. */
const FUNCTIONS = [
  `post() { curl -s -H 'Content-Type: application/json' -d "$1" localhost:8000/messages -w ' %{http_code} %{time_total}s\\n'; }`,
  `faults() { curl -s -X PUT -H 'Content-Type: application/json' -d "$2" localhost:$1/faults -w ' %{http_code} %{time_total}s\\n'; }`,
  `lists() { for port in 8000 8001 8002; do echo $port: $( (curl -s localhost:$port/messages || echo down) | grep -oE 'Msg[0-9]|down'); done; }`,
  `health() { curl -s localhost:8000/health | grep -o '"status":"[^"]*"' | cut -d'"' -f4 | xargs; }`,
];

/** @param place a clone that is built. Resolves with the transcripts by the ids of the steps. */
export async function exercise(place: Place): Promise<Record<string, string>> {
  // The launcher starts the nodes that lie beside it, so it must be the compiled one.
  const { play } = createRequire(__filename)(
    join(place.cwd, 'dist/packages/demo/play.js'),
  ) as typeof import('#demo/play');
  const broker = await provideBroker({ name: 'rlog-tutorial', env: process.env, log: () => undefined });
  const made: Record<string, string> = { functions: FUNCTIONS.map((line) => `$ ${line}`).join('\n') };
  const real = (command: string): string => [...FUNCTIONS, command].join('; ');
  try {
    for (const step of STEPS) {
      const env = { ...process.env };
      const shell = new Shell({ ...place, env, real, isTerminal: true });
      await play(step, {
        amqpUrl: broker.amqpUrl,
        port: PORT,
        signal: new AbortController().signal,
        actorFor: ({ settings }) => {
          env.RLOG_DATA = settings.dataDir;
          return shell;
        },
      });
      made[step.id] = `${shell}`;
    }
    return made;
  } finally {
    await broker.stop();
  }
}

class Shell extends Terminal implements Actor {
  /** A waiting append may return before the `rlog start` that releases it, and is shown after it. */
  private controlling: Promise<void> = Promise.resolve();

  async send({ node, path, body, isBackground }: Request, signal: AbortSignal): Promise<Answer> {
    const command = `${path === '/faults' ? `faults ${new URL(node.url).port}` : 'post'} '${JSON.stringify(body)}'`;
    signal.throwIfAborted();
    const running = run(this.place, command);
    if (isBackground) {
      this.show(`${command} &`, '');
      const stored = `until lists | grep -q ${'message' in body && body.message}; do sleep 0.1; done`;
      // Shown before it has run, because the step continues meanwhile.
      this.show(stored, '');
      await run(this.place, stored);
    }
    const output = await running;
    await this.controlling;
    this.show(isBackground ? 'wait $!' : command, output);
    const [, json = '', status, seconds] = /^(.*) (\d+) ([\d.]+)s$/.exec(output) ?? [];
    return { status: Number(status), elapsedMs: Number(seconds) * 1_000, body: JSON.parse(json) };
  }

  async control(action: Action, { name }: Node): Promise<void> {
    const command = `npx rlog ${action} ${name}`;
    this.controlling = this.type(command);
    await this.controlling;
  }

  lists(): Promise<void> {
    return this.type('lists');
  }

  health(): Promise<void> {
    return this.type('health');
  }

  logs(lines: readonly LogLine[]): void {
    this.say('the nodes have logged, among other lines:');
    for (const line of lines) this.say(`  ${line.node.padEnd(11)} | ${compact(line)}`);
  }

  note(text: string): void {
    this.say(text);
  }
}
