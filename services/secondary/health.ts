/** Builds a secondary's responses to `/health` and `/readyz` from the view of its state machine. */
import type { Readiness } from '#http/probe-routes';
import { VERSION } from '#process/version';
import { logIdOf } from '#protocol/identity';
import type { Shortage } from '#storage/log-store';
import type { SecondaryBrokerStatus } from './broker/secondary-broker';
import type { CatchUp } from './catch-up-meter';
import type { SecondaryView } from './core/view';
import type { SecondaryHealth } from './health-schema';

interface HealthParts {
  readonly node: string;
  readonly view: SecondaryView;
  readonly broker: Pick<
    SecondaryBrokerStatus,
    'blocked' | 'consuming' | 'redelivered' | 'dropped' | 'malformed' | 'trouble'
  >;
  /** Sentences that describe problems with the broker or with GRANTS_FILE. */
  readonly warnings: readonly string[];
  /** The progress, or null if the node is not catching up. */
  readonly catchUp: CatchUp | null;
  /** The disk's shortage, or null while the disk has space. */
  readonly shortage: Shortage | null;
  /** Sentences that describe the data which corruption has destroyed and no repair has restored yet. */
  readonly losses?: readonly string[];
  /** The time on the core's monotonic clock, in milliseconds. */
  readonly now: number;
}

/** Returns the body of `GET /health`. */
export function secondaryHealth({
  node,
  view,
  broker,
  warnings,
  catchUp,
  shortage,
  losses = [],
  now,
}: HealthParts): SecondaryHealth {
  const { firstVisible: first, applied, head, epoch, status, identity, foreignMaster, differsAt } = view;
  const { blocked, consuming, redelivered, dropped, malformed, trouble } = broker;
  const master = view.leaderAt(now);
  const foreign =
    foreignMaster === null
      ? {}
      : {
          foreign: { master: foreignMaster.node, log: foreignMaster.log === null ? null : logIdOf(foreignMaster.log) },
        };
  return {
    node,
    role: 'secondary',
    version: VERSION,
    status: status === 'ok' ? storeStatus(shortage, losses) : status,
    log: identity === null ? null : logIdOf(identity),
    ...foreign,
    ...(master === null ? {} : { master }),
    ...(master === null && view.lastLeader !== '' ? { lastMaster: view.lastLeader } : {}),
    format: view.outline.format,
    epoch,
    first,
    applied,
    head,
    lag: master === null ? null : head - applied,
    buffered: view.buffered,
    ...(shortage === null ? {} : { storage: shortage }),
    broker: { connected: view.isConnected, blocked, consuming, ...(trouble === null ? {} : { trouble }) },
    counters: { ...view.counters, redelivered, dropped, malformed },
    ...(differsAt === null ? {} : { differsAt }),
    ...(catchUp === null ? {} : { catchUp }),
    ...(losses.length > 0 ? { losses } : {}),
    ...(warnings.length > 0 ? { warning: warnings.join('; ') } : {}),
  };
}

function storeStatus(shortage: Shortage | null, losses: readonly string[]): 'full' | 'degraded' | 'ok' {
  if (shortage !== null) return 'full';
  return losses.length > 0 ? 'degraded' : 'ok';
}

/**
 * Returns the answer to `GET /readyz`, with the reason if the node is not ready.
 * @param trouble the reason why this node has no session with the broker, or null if there is no such trouble
 */
export function secondaryReadiness(view: SecondaryView, trouble: string | null, isLagging = false): Readiness {
  if (view.ready && isLagging)
    return { ready: false, reason: `lagging: this node is ${view.head - view.applied} entries behind the master` };
  if (view.ready) return { ready: true };
  const reason = whyNotReady(view);
  return { ready: false, reason: trouble === null ? reason : `${reason}; no connection to the broker (${trouble})` };
}

function whyNotReady({ status, foreignMaster, identity, applied, awaitsPromotion }: SecondaryView): string {
  if (status === 'removed') return 'removed: an operator has removed this node from the log';
  if (status === 'catching-up' && awaitsPromotion)
    return `${status}: this node is not yet a voter of a committed configuration`;
  if (foreignMaster === null) return `${status}: this node has not caught up with the master yet`;
  return `foreign: this node holds the log ${identity ?? 'of another master'}, ${applied === 0 ? 'and no entry of it' : `up to ${applied}`}; ${foreignMaster.node} has the log ${foreignMaster.log ?? '(none)'}`;
}
