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
const LISTS = `for port in 8000 8001 8002; do echo $port: $(curl -s localhost:$port/messages | grep -o 'Msg[0-9]'); done`;
const HEALTH = `curl -s localhost:8000/health | grep -o '"status":"[^"]*"' | xargs`;

/** @param place a clone that is built. Resolves with the transcripts by the ids of the steps. */
export async function exercise(place: Place): Promise<Record<string, string>> {
  // The launcher starts the nodes that lie beside it, so it must be the compiled one.
  const { play } = createRequire(__filename)(
    join(place.cwd, 'dist/packages/demo/play.js'),
  ) as typeof import('#demo/play');
  const broker = await provideBroker({ name: 'rlog-tutorial', env: process.env, log: () => undefined });
  const made: Record<string, string> = {};
  try {
    for (const step of STEPS) {
      const env = { ...process.env };
      const shell = new Shell({ ...place, env, isTerminal: true });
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
  async send({ node, method, path, body, isBackground }: Request, signal: AbortSignal): Promise<Answer> {
    const curl = `curl -s${method === 'PUT' ? ' -X PUT' : ''} -H 'Content-Type: application/json' -d '${JSON.stringify(body)}'`;
    const command = `${curl} localhost:${new URL(node.url).port}${path} -w ' %{http_code} %{time_total}s\\n'`;
    signal.throwIfAborted();
    const running = run(this.place, command);
    if (isBackground) {
      this.show(`${command} &`, '');
      const stored = `until curl -s localhost:8000/messages | grep -q ${'message' in body && body.message}; do sleep 0.1; done`;
      // Shown before it has run, because the step continues meanwhile.
      this.show(stored, '');
      await run(this.place, stored);
    }
    const output = await running;
    this.show(isBackground ? 'wait $!' : command, output);
    const [, json = '', status, seconds] = /^(.*) (\d+) ([\d.]+)s$/.exec(output) ?? [];
    return { status: Number(status), elapsedMs: Number(seconds) * 1_000, body: JSON.parse(json) };
  }

  /** Shown first, because a waiting append may return before the command does. */
  async control(action: Action, { name }: Node): Promise<void> {
    const command = `npx rlog ${action} ${name} > /dev/null`;
    this.show(command, '');
    await run(this.place, command);
  }

  lists(): Promise<void> {
    return this.type(LISTS);
  }

  health(): Promise<void> {
    return this.type(HEALTH);
  }

  logs(lines: readonly LogLine[]): void {
    this.say('among the lines in data/logs/:');
    for (const line of lines) this.say(`  ${line.node.padEnd(11)} | ${compact(line)}`);
  }

  note(text: string): void {
    this.say(text);
  }
}
