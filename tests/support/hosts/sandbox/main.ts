/** PID 1 of a sandbox: answers the calls of sandbox.ts with the exports of the module in its argument. */
import { createRequire } from 'node:module';
import { inspect } from 'node:util';
import type { Call, Reply } from './sandbox';

type Module = Readonly<Record<string, (...args: readonly unknown[]) => unknown>>;

const served = createRequire(__filename)(process.argv[2] ?? '') as Module;

async function replyTo({ name, args }: Call): Promise<Reply> {
  try {
    const exported = served[name];
    if (exported === undefined) throw new Error(`${process.argv[2]} does not export ${name}`);
    return { value: await exported(...args) };
  } catch (error) {
    return { error: inspect(error) };
  }
}

process.on('message', (call: Call) => void replyTo(call).then((reply) => process.connected && process.send?.(reply)));
// PID 1 ignores a signal that it does not handle.
for (const event of ['disconnect', 'SIGTERM', 'SIGINT', 'SIGHUP']) process.on(event, () => process.exit());
// The caller may have ended while the module was loading.
if (!process.connected) process.exit();
