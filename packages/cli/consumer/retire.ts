/** Takes an inactive consumer off the list, by a fence that leaves its position as it is. */
import { randomName } from '#client/append/appender';
import type { RlogClient } from '#client/client';
import { CLAIM_INTERVAL_MS } from '#client/consume/lease';
import { ConflictError, RlogError } from '#client/errors';
import { pause } from '#client/transport/retries';
import { FENCE_TYPE, RETIRED } from '#protocol/bookkeeping';
import { storedConsumer } from './stored-consumer';

/** They outlast the lease of an instance that has just died, and the first lease period of a new master. */
const CLAIMS_MAX = 9;

/** The lease tells whether an instance runs, also where the list lacks the name. @returns the position @throws RlogError */
export async function retire(log: RlogClient, name: string): Promise<number> {
  const { position, version } = await storedConsumer(log, name);
  const [path, holder] = [`/leases/${encodeURIComponent(name)}`, randomName()];
  const active = new RlogError(
    `"${name}" was not retired: an instance is active; stop it and any standbys first`,
    false,
  );
  for (
    let claims = 1;
    !(await log.call<{ granted: boolean }>('PUT', path, { holder, mode: 'claim' })).granted;
    claims += 1
  ) {
    if (claims === CLAIMS_MAX) throw active;
    await pause(CLAIM_INTERVAL_MS);
  }
  try {
    await log.append(RETIRED, { stream: name, type: FENCE_TYPE, expectedVersion: version, w: 'majority' });
    return position;
  } catch (error) {
    throw error instanceof ConflictError ? active : error;
  } finally {
    // Otherwise it expires.
    await log
      .call('DELETE', `${path}?holder=${holder}`, undefined, { timeoutMs: CLAIM_INTERVAL_MS })
      .catch(() => undefined);
  }
}
