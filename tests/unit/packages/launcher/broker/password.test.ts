import { mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { secretPassword } from '#launcher/broker/password';

const folder = mkdtempSync(join(tmpdir(), 'rlog-password-'));
afterAll(() => rmSync(folder, { recursive: true }));

test("a broker's folder keeps its password for its owner, and other brokers get another", async () => {
  const dataDir = join(folder, 'kept');
  const password = await secretPassword(dataDir);
  expect(await secretPassword(dataDir)).toBe(password);
  expect(statSync(join(dataDir, 'password')).mode & 0o077).toBe(0);
  const others = await Promise.all([join(folder, 'other'), undefined, undefined].map(secretPassword));
  expect(new Set([password, ...others]).size).toBe(4);
});

test.each(['', '\0'.repeat(33), 'rlog\n'])('a file that holds %j gets a random password', async (text) => {
  writeFileSync(join(folder, 'password'), text);
  const password = await secretPassword(folder);
  expect([password, await secretPassword(folder)]).toEqual([expect.stringMatching(/^[0-9a-f]{32}$/), password]);
});
