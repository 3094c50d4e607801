import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ROOT } from '#tools/build';

const folder = mkdtempSync(join(tmpdir(), 'rlog-saved-run-'));
afterAll(() => rmSync(folder, { recursive: true }));

test('--from shows a saved hosts.json without --hosts', () => {
  const samples = [{ downMs: 1_200, backMs: 70 }];
  const rows = [{ id: 'a', title: 'power loss', group: 'faults', floor: 3, goal: 1.5, samples, failures: [] }];
  const path = join(folder, 'hosts.json');
  writeFileSync(path, JSON.stringify({ machine: '2 cores', at: '2026-01-02', broker: 'RabbitMQ', load: [0, 1], rows }));
  const output = execFileSync(process.execPath, ['tools/run.js', 'bench/main.ts', '--from', path], {
    cwd: ROOT,
    encoding: 'utf8',
    timeout: 30_000,
  });
  expect(output).toMatch(/\| power loss +\| 1\.20 s +\| 0\.07 s /);
}, 40_000);
