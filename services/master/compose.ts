/**
 * Builds a master from its parts (parts.ts), and presents it as the one object that the host and the HTTP and
 * AMQP adapters use. Tests call `createMaster` too, so that they run the same wiring as the process.
 */

import { redirectBaseOf } from '#http/expected-log';
import { grantsFingerprint } from '#http/grants/fingerprint';
import { credentialWarnings } from '#node/credential-warnings';
import type { MeasuredNode, NodeContext } from '#node/role';
import { NodeFacts, scrubOf } from '#node/state/node-facts';
import { StorageError } from '#storage/log-store';
import type { MasterSettings } from './config';
import type { LeaderStatus } from './core/election-view';
import type { Transfer } from './core/events';
import { erasureFactsOf } from './erasure/facts';
import { exposureNow } from './metrics/exposure-now';
import { masterReadings } from './metrics/readings';
import { createAppendQueue, createParts, type MasterParts } from './parts';
import type { MasterPort } from './ports';
import { withDamage } from './requests/damaged-force';
import { masterHealth, masterReadiness, memberHealth } from './status/health';
import { MasterReporter } from './status/report';

/** A master, with the extra methods that a promotable node needs (services/promotable/node.ts). */
export type MasterNode = MasterPort &
  Required<MeasuredNode> & {
    /**
     * Prepares a leadership transfer to the node `to`, or to the most up-to-date node if `to` is null. If the
     * outcome is `ready`, the caller must end this node's leadership at once.
     */
    handOver(to: string | null): Promise<Transfer>;
    /** Returns the facts from which a promotable node decides whether to remain the master. */
    leaderStatus(): LeaderStatus;
    /** Returns whether some node is up that could take over the leadership. */
    hasSuccessor(): boolean;
  };

const FIXED_ROLE = 'This process has a fixed role. Leadership transfer requires PROMOTABLE=true.';

export function createMaster(context: NodeContext<MasterSettings>): MasterNode {
  const parts = createParts(context);
  const { view, reader, history, backups, driver, broker, requests, pending, operators, stream, trim } = parts;
  const node: MasterNode = {
    node: context.settings.nodeId,
    reader,
    backups,
    erasureFacts: erasureFactsOf({ ...context, view, standbys: broker.standbys }),
    start: (httpUrl) => driver.start(httpUrl),
    release: (why) => driver.release(why),
    stop: () => driver.stop(),
    scheduler: requests.scheduler,
    submission: (runs, client, listener) => requests.submission(runs, client, listener),
    append: (runs, client, listener) => requests.append(runs, client, listener),
    setBusy: (isBusy) => driver.setBusy(isBusy),
    awaitConcern: (request, client) => requests.awaitConcern(request, client),
    confirmRead: () => pending.ask<'readIndex'>((request) => ({ type: 'readIndex', request })),
    commitObstacle: () => view.commitObstacle(performance.now()),
    replication: (seq) => view.replication(seq),
    history: (seq) => history.of(seq),
    leaderUrl: () => (view.phaseName === 'standby' ? redirectBaseOf(view.otherLeader) : null),
    leadingElsewhere: () => {
      const leader = view.phaseName === 'standby' ? view.otherLeader : null;
      return leader && { node: leader.node, httpUrl: leader.httpUrl, isFormerRelease: leader.answersReads !== true };
    },
    nodes: () => view.nodes,
    whatIf: (lost) => view.whatIf(performance.now(), lost, broker.standbys.names),
    removeMember: (node) => operators.changeMember('remove', node),
    admitMember: (node) => operators.changeMember('admit', node),
    // If the log has a hole, a force first has to give up the damaged records, and `withDamage` adds that
    // step. `reread` comes before the plan, because it fills the holes that the disk can read again.
    ...withDamage(
      {
        forcePlan: (begin) => driver.repairer.reread().then(() => view.forcePlan(performance.now(), begin)),
        force: (begin, approved) => operators.force(begin, approved),
      },
      driver,
    ),
    trim,
    erase: (control) => operators.erase(control),
    eraseObstacle: () => view.eraseObstacle(performance.now()),
    erasure: () => view.erasureProgress,
    leases: () => parts.leases.current(),
    // A promotable node replaces `transfer` with its own method, which calls `handOver` and then changes the
    // role.
    transfer: async () => ({ outcome: 'impossible', detail: FIXED_ROLE }),
    handOver: (to) => operators.transfer(to),
    leaderStatus: () => view.leaderStatus,
    hasSuccessor: () => view.hasSuccessor,
    ...statusOf(parts, context, () => queue?.rejected ?? 0),
  };
  const queue = createAppendQueue(node, parts.lookups, context);
  // The append queue and the committed stream run only while this master holds the lock.
  for (const work of [queue, stream]) if (work !== null) broker.accompany(work);
  return node;
}

type Status = Pick<MasterNode, 'members' | 'health' | 'report' | 'exposure' | 'readiness' | 'readings'>;

/**
 * Returns the methods that answer health checks, the metrics and the console.
 * @param rejected returns the number of appends from the AMQP queue that were rejected
 */
function statusOf(
  parts: MasterParts,
  { settings, store }: NodeContext<MasterSettings>,
  rejected: () => number,
): Status {
  const { machine, view, driver, broker, requests, appends, queues, retention } = parts;
  const members = () => memberHealth(view, queues, performance.now());
  const exposure = () => exposureNow(view, members(), store, parts.timestampNow).catch(nullIfUnreadable);
  const reporter = new MasterReporter({
    view,
    store,
    appends,
    httpUrl: () => machine.httpUrl,
    health: () => status.health(),
    members: (now) => memberHealth(view, queues, now),
    arrivedAt: (request) => requests.waiting.arrivedAt(request),
  });
  const facts = new NodeFacts(settings, store);
  const status: Status = {
    members,
    health: () => {
      const { shortage, losses: storeLosses } = store;
      // `retention.losses` can be stale, because retention notices a repair only at its next check. That list
      // is therefore shown only while the store itself reports damage.
      const losses = storeLosses.length === 0 ? storeLosses : [...storeLosses, ...(retention?.losses ?? [])];
      const retentionWarnings = retention === null ? [] : [...retention.warnings, ...retention.obstacles];
      const localWarnings = [...driver.writes.warnings, ...credentialWarnings(settings)];
      const hindrances = [...broker.warnings, ...(queues?.warnings ?? []), ...retentionWarnings, ...localWarnings];
      const policiesUnknown = queues === null ? 'MANAGEMENT_URL is not set' : queues.unknown;
      const { dropped, malformed } = broker.status();
      const counted = { fetches: driver.fetchesSent, dropped, malformed };
      const conditions = { shortage, losses, hindrances, policiesUnknown, counted };
      const body = masterHealth({ view, settings, members: members(), ...conditions }, performance.now());
      return {
        ...body,
        ...scrubOf(store),
        ...driver.erasures.health,
        filterIndex: store.filters.status,
        grants: grantsFingerprint(settings.http),
      };
    },
    report: () => ({
      ...reporter.read(),
      ...facts.read(view.outline.format),
      defaultW: settings.defaultWriteConcern,
      retention: settings.retention,
    }),
    exposure,
    readiness: () => masterReadiness(view, store.shortage, performance.now()),
    readings: async () => {
      const { batches, fetchesSent: fetches } = driver;
      const counted = { appends, batches, fetches, rejected: rejected(), broker: broker.status() };
      return masterReadings({
        view,
        members: members(),
        exposure: await exposure(),
        retention,
        ...counted,
        waitingSince: requests.waiting.oldestArrival,
        now: performance.now(),
      });
    },
  };
  return status;
}

/**
 * Turns a `StorageError` into null, so that `/health` and `/metrics` answer even if the store is unreadable.
 */
function nullIfUnreadable(error: unknown): null {
  if (error instanceof StorageError) return null;
  throw error;
}
