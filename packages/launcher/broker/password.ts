/**
 * Chooses the password with which people log in to a broker that the launcher starts.
 *
 * The broker holds the log's entries in its queues, and its management API does not check `Host`. With the
 * documented password, a web page could therefore read there what the nodes' tokens protect.
 */

import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileReason } from '#process/file-error';
import { nullIfMissing } from '#process/system-error';
import { PRIVATE_FOLDER_MODE } from '#storage/disk/io/file-system';
import { LaunchError } from './launch-error';
import { randomPassword } from './logins';

const PASSWORD = /^[0-9a-f]{32}$/;

/**
 * Returns a random password. It is kept in the broker's folder, so that relays and publishers can still log
 * in after the next start. A file that holds anything else, as after a power loss, gets a new password.
 *
 * @param dataDir the broker's folder, or undefined if the broker is temporary
 */
export async function secretPassword(dataDir: string | undefined): Promise<string> {
  const password = randomPassword();
  if (dataDir === undefined) return password;
  const file = join(dataDir, 'password');
  try {
    const kept = (await readFile(file, 'utf8').catch(nullIfMissing))?.trim() ?? '';
    if (PASSWORD.test(kept)) return kept;
    await mkdir(dataDir, { recursive: true, mode: PRIVATE_FOLDER_MODE });
    await writeFile(file, `${password}\n`, { mode: 0o600 });
    return password;
  } catch (cause) {
    throw new LaunchError(`RabbitMQ's password cannot be kept in ${file}: ${fileReason(cause)}`, { cause });
  }
}
