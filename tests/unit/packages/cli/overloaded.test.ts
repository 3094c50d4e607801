/** What the reading commands say when the master refuses for its load. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import pino from 'pino';
import { createMasterApp } from '#master/http/app';
import { CLIENT_LIMITS } from '#process/node-settings';
import { FakeMaster } from '#tests/support/fakes/master';
import { HttpService } from '#tests/support/http/http-service';
import { runRlog } from '#tests/support/run-rlog';

let service: HttpService;
let folder = '';

beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'rlog-overloaded-'));
  const http = { bodyBytesMax: 64, limits: { ...CLIENT_LIMITS, readersMax: 0 } };
  const settings = { defaultWriteConcern: 1, messageBytesMax: 64, logName: 'rlog', http };
  const parts = { master: new FakeMaster(), logger: pino({ level: 'silent' }), settings };
  service = await HttpService.start(({ stopping }) => createMasterApp({ ...parts, stopping }));
});
afterEach(async () => {
  await service.stop();
  rmSync(folder, { recursive: true });
});

test.each(['list', 'export', 'backup'])('rlog %s names the limit, and does not blame the quorum', async (command) => {
  const operands = command === 'backup' ? [join(folder, 'copy')] : [];
  const { code, complaints } = await runRlog([command, ...operands, '--url', service.url, '--retry', '0'], {});
  expect(code).not.toBe(0);
  expect(complaints).toMatch(/which is the limit/);
  expect(complaints).not.toMatch(/quorum/);
});
