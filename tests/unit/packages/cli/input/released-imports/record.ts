/**
 * Prints the entries that a built checkout of a release makes of each sample. After adding a sample, run this
 * from the repository's root, and then `npm run format`:
 *
 *   node tools/run.js tests/unit/packages/cli/input/released-imports/record.ts CHECKOUT-OF-0.9.0 \
 *     > tests/unit/packages/cli/input/released-imports/0.9.0.json
 */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { SAMPLES, sentBy } from './samples';

async function record(checkout: string): Promise<void> {
  const recorded: Record<string, object[]> = {};
  for (const { name, bytes, options } of SAMPLES) {
    const [, entries] = await sentBy((url) => {
      const args = [join(checkout, 'dist/packages/cli/main.js'), 'import', '--url', url, ...options];
      const running = promisify(execFile)(process.execPath, args);
      running.child.stdin?.end(bytes);
      return running;
    });
    recorded[name] = entries;
  }
  process.stdout.write(`${JSON.stringify(recorded, null, 2)}\n`);
}

void record(process.argv[2]);
