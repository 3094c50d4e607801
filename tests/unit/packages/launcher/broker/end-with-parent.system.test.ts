import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { ROOT } from '#launcher/broker/private-node';

const PRELOAD = join(ROOT, 'packages/launcher/broker/leash/end-with-parent.ts');
/** `process.kill` runs no handler, as on Windows. */
const PROGRAM = `
  process.kill = () => process.exit(1);
  const work = setInterval(() => {}, 1000);
  process.on('SIGTERM', () => clearInterval(work));`;

it.each([
  ['asks for it', (child: ChildProcess) => child.send('SIGTERM')],
  ['is gone', (child: ChildProcess) => child.disconnect()],
])('a child shuts down gracefully without signals when its parent %s', async (_, stop) => {
  const args = ['--require', 'tsx/cjs', '--require', PRELOAD, '-e', PROGRAM];
  const child = spawn(process.execPath, args, { cwd: ROOT, stdio: ['ignore', 'inherit', 'inherit', 'ipc'] });
  stop(child);
  expect(await once(child, 'exit')).toEqual([0, null]);
});
