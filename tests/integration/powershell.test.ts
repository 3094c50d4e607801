/** The first append and the requests of the tutorial, typed into PowerShell after the manual's set-up for Windows. */

import { execFile, spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { beyondCiSample } from '#tests/support/ci-sample';
import { eventually } from '#tests/support/eventually';
import { onCluster, type RealCluster } from '#tests/support/real/cluster';
import { ROOT } from '#tools/build';
import { typedLines } from '#tools/transcripts/replay';

const [TUTORIAL, INSTALL] = ['docs/tutorial.md', 'docs/install.md'].map((page) =>
  readFileSync(join(ROOT, page), 'utf8'),
);
const SET_UP = /```powershell\n(.*?)```/s.exec(INSTALL)[1];
const env = { ...process.env, POWERSHELL_TELEMETRY_OPTOUT: '1', POWERSHELL_UPDATECHECK: 'Off' };
const hasPwsh = process.env.REQUIRE_POWERSHELL === '1' || spawnSync('pwsh', ['--version'], { env }).status === 0;

const commands = (page: string, ...marks: string[]) =>
  marks.flatMap((mark) => typedLines(page, mark)).map((line) => line.replace(/^\$ /, ''));

async function type(cluster: RealCluster, passing: string, lines: readonly string[]): Promise<string> {
  const ports = ['master', ...cluster.secondaryIds].map((id) => new URL(cluster.node(id).url).port);
  const script = [`$ErrorActionPreference = 'Stop'; $PSNativeCommandArgumentPassing = '${passing}'`, SET_UP, ...lines]
    .join('\n')
    .replace(/\b800([012])\b/g, (_, node) => ports[node]);
  return (await promisify(execFile)('pwsh', ['-NoProfile', '-NonInteractive', '-Command', script], { env })).stdout;
}

(hasPwsh ? test : test.skip).each(['Standard', ...beyondCiSample('Legacy')])(
  'the requests of the manual work in PowerShell with %s argument passing (needs pwsh)',
  (passing) =>
    onCluster({}, async (cluster) => {
      const master = await cluster.start();
      await eventually('the log is healthy', async () => expect((await master.health()).status).toBe('ok'));
      const output = await type(cluster, passing, [
        'health',
        ...commands(INSTALL, 'first-append'),
        `post '{"message":"Привіт, \\"world\\""}'`,
        ...commands(TUTORIAL, 'append', 'blocking', 'ids'),
        "await lists '8002.*Msg7'",
      ]);
      expect(output).toMatch(/^ok Healthy Healthy\n.*Привіт.*"delayMs":2000.*(\d+: Msg1 Msg2 Msg7\n){3}$/s);
      expect(output.match(/\d{3}(?= [\d.]+s$)/gm).join()).toBe('201,201,200,201,201,200,409');
      expect(await master.messages()).toEqual(['hello', 'Привіт, "world"', 'Msg1', 'Msg2', 'Msg7']);
      await cluster.node('secondary-2').kill();
      expect(await type(cluster, passing, ['lists'])).toMatch(/^(\d+: Msg1 Msg2 Msg7\n){2}\d+: down\n$/);
    })(),
);
