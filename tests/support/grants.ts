/** A grants file in a temporary folder, which is deleted after the test file. */
import { mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

export const TEAMS = {
  orders: { tokens: ['orders-token'], append: ['orders.'] },
  shipping: { tokens: ['shipping-token'], append: ['shipping.'], read: ['orders.order-'] },
  audit: { tokens: ['audit-token'], read: [''] },
};

const folder = mkdtempSync(join(tmpdir(), 'rlog-grants-'));
let count = 0;

afterAll(() => rmSync(folder, { recursive: true }));

/** Replaces the file atomically. @param content bytes, text, or a value to write as JSON */
export function writeGrants(content, file = join(folder, `${++count}.json`)) {
  writeFileSync(
    `${file}.new`,
    typeof content === 'string' || Buffer.isBuffer(content) ? content : JSON.stringify(content),
  );
  renameSync(`${file}.new`, file);
  return file;
}
