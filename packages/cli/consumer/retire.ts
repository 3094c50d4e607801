/**
 * Takes an inactive consumer off the list of consumers, for `rlog consumer retire`. It appends a fence entry
 * with the message `RETIRED`, which leaves the position unchanged.
 *
 * An active instance of a consumer holds a *lease* at the master. The command claims that lease to learn
 * whether an instance runs. Unlike the list of consumers, this also works for a name that is not listed.
 */
import { randomName } from '#client/append/appender';
import type { RlogClient } from '#client/client';
import { CLAIM_INTERVAL_MS } from '#client/consume/lease';
import { ConflictError, RlogError } from '#client/errors';
import { pause } from '#client/transport/retries';
import { FENCE_TYPE, RETIRED } from '#protocol/bookkeeping';
import { storedConsumer } from './stored-consumer';

/**
 * The number of attempts to claim the lease. Together they outlast the lease of an instance that has just
 * died, or the first lease period of a new master, during which claims are denied.
 */
const CLAIMS_MAX = 9;

/**
 * Retires the consumer, and returns its position.
 * @throws RlogError if an instance is active, or the name is not a consumer's
 */
export async function retire(log: RlogClient, name: string): Promise<number> {
  const { position, version } = await storedConsumer(log, name);
  const path = `/leases/${encodeURIComponent(name)}`;
  const holder = randomName();
  const activeError = new RlogError(
    `"${name}" was not retired: an instance is active; stop it and any standbys first`,
    false,
  );
  for (let claims = 1; ; claims += 1) {
    const { granted } = await log.call<{ granted: boolean }>('PUT', path, { holder, mode: 'claim' });
    if (granted) break;
    if (claims === CLAIMS_MAX) throw activeError;
    await pause(CLAIM_INTERVAL_MS);
  }
  try {
    await log.append(RETIRED, { stream: name, type: FENCE_TYPE, expectedVersion: version, w: 'majority' });
    return position;
  } catch (error) {
    throw error instanceof ConflictError ? activeError : error;
  } finally {
    // Release the lease. A failure is ignored, because the lease then expires.
    await log
      .call('DELETE', `${path}?holder=${holder}`, undefined, { timeoutMs: CLAIM_INTERVAL_MS })
      .catch(() => undefined);
  }
}
