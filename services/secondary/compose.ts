/**
 * Assembles a secondary from its state machine (core/), reader, broker adapter, driver and fault injector.
 * This is separate from the entry point of the process, so that tests can assemble the same node.
 */

import { redirectBaseOf } from '#http/expected-log';
import { grantsFingerprint } from '#http/grants/fingerprint';
import type { Staleness } from '#http/reading/staleness';
import { StoreReader } from '#http/reading/store-reader';
import { adapterOptionsOf, traceTo } from '#node/broker-adapter';
import { controlOptionsOf } from '#node/control/control-link';
import { credentialWarnings } from '#node/credential-warnings';
import { ReplicationLog } from '#node/replication-log';
import type { MeasuredNode, NodeContext } from '#node/role';
import { NodeFacts, scrubOf } from '#node/state/node-facts';
import { logEvent } from '#process/logger';
import { missedHeartbeatsMs, namedLogId } from '#process/node-settings';
import { isInMemory } from '#protocol/store-kind';
import { topologyOf } from '#protocol/topology';
import { BackupSource } from '#storage/backup/source';
import { SecondaryBroker } from './broker/secondary-broker';
import { CatchUpReport } from './catch-up-report';
import type { SecondarySettings } from './config';
import { secondaryParts } from './core/parts';
import { SecondaryMachine } from './core/secondary';
import type { SecondaryView } from './core/view';
import type { QueueProbe } from './core/voting/election-timer';
import type { Eligibility } from './core/voting/eligibility';
import { SecondaryDriver } from './driver';
import { FaultInjector } from './faults/injector';
import { secondaryHealth, secondaryReadiness } from './health';
import type { SecondaryPort } from './http/ports';
import { LagWatch } from './lag-watch';
import { secondaryReadings } from './metrics/readings';
import { SecondaryLines } from './replication-lines';
import { SecondaryReporter } from './report';
import { SecondaryTracing } from './tracing';

export type SecondaryNode = SecondaryPort &
  MeasuredNode & {
    /** This node's eligibility to succeed the master, or null if the node must not lead now. */
    eligibility(): Eligibility | null;
    /**
     * Asks the voters for pre-votes. `onAnswer` is called for each reply, and `eligibility` shows the result.
     */
    askForPreVotes(onAnswer: () => void): void;
    /**
     * Records the result of a probe of the master's reply queue. If the queue is gone, the election timeout
     * is shortened.
     */
    recordProbe(probe: QueueProbe, isGone: boolean): void;
  };

/** Creates a secondary, but does not start it. */
export function createSecondary(context: NodeContext<SecondarySettings>): SecondaryNode {
  const { settings, logger } = context;
  const machine = createMachine(context);
  const { view } = machine;
  const lag = new LagWatch(view);
  const reader = createReader(view, lag, context);
  const injector = new FaultInjector(settings.faults, Math.random);
  const catchUp = new CatchUpReport(view, logger);
  const tracing = SecondaryTracing.create(logger, topologyOf(settings.logName).entriesExchange);
  let onPreVoteAnswer = (): void => undefined;
  const broker = new SecondaryBroker(
    {
      tracing,
      ...controlOptionsOf(adapterOptionsOf(settings, context.brokers), missedHeartbeatsMs(settings)),
      control: context.control,
    },
    {
      locked: () => driver.dispatch({ type: 'locked' }),
      up: () => driver.dispatch({ type: 'up' }),
      down: () => driver.becomeDown(),
      blockedChanged: (reason) => driver.dispatch({ type: 'blocked', blocked: reason !== null }),
      // The machine needs no event for the next two changes. The broker's status is read whenever it is
      // shown.
      troubleChanged: () => undefined,
      messageLimitChanged: () => undefined,
      control: (message, replyTo) => {
        driver.receiveControl(message, replyTo);
        if (message.type === 'prevoted') onPreVoteAnswer();
      },
      delivery: (message, handle) => driver.receiveDelivery(message, handle),
      entriesMissing: () => driver.dispatch({ type: 'entriesMissing' }),
      malformed: (what) => logEvent(logger, 'warn', 'wire.malformed', what),
      callbackThrew: context.fail,
      trace: traceTo(logger),
    },
  );
  const backups = new BackupSource({
    ...context,
    view,
    mayLackErasure: () => view.mayLackErasureAt(performance.now()),
  });
  const driver: SecondaryDriver = new SecondaryDriver({
    ...context,
    machine,
    backups,
    reader,
    broker,
    injector,
    catchUp,
    lag,
    tracing,
    lines: settings.logsReplication ? new SecondaryLines(view, new ReplicationLog(logger)) : null,
  });

  // A lagging node fails `/readyz`, unless the injector has a delay set or still holds batches
  // (`heldBackBatches`). The tutorial's exercise injects a delay to show the lag, and an orchestrator must
  // leave that node alone.
  const reportsLagging = () => lag.isLagging && injector.settings.delayMs === 0 && injector.heldBackBatches === 0;
  const health = () => {
    const { shortage, losses } = context.store;
    const localWarnings = [...driver.writes.warnings, ...credentialWarnings(settings)];
    const warnings = [...broker.warnings, ...localWarnings];
    const adapter = { broker: broker.status(), warnings, now: performance.now() };
    const body = secondaryHealth({
      node: settings.nodeId,
      view,
      ...adapter,
      catchUp: catchUp.read(),
      shortage,
      losses,
    });
    const grants = grantsFingerprint(settings.http);
    const status = body.status === 'ok' && localWarnings.length > 0 ? 'degraded' : body.status;
    return {
      ...body,
      status,
      ...scrubOf(context.store),
      ...driver.erasures.health,
      filterIndex: context.store.filters.status,
      grants,
      ...(reportsLagging() && { lagging: true as const }),
    };
  };
  const faults = () => (settings.faultInjection ? injector.settings : null);
  const facts = new NodeFacts(settings, context.store);
  const reporter = new SecondaryReporter({ view, health, faults, httpUrl: () => machine.httpUrl });

  return {
    node: settings.nodeId,
    reader,
    backups,
    start: (httpUrl) => driver.start(httpUrl),
    release: () => driver.release(),
    stop: () => driver.stop(),
    confirmRead: (timeoutMs) => driver.confirmRead(timeoutMs),
    health,
    report: () => ({ ...reporter.read(), ...facts.read(view.outline.format) }),
    readiness: () => secondaryReadiness(view, broker.status().trouble, reportsLagging()),
    readings: async () => secondaryReadings({ view, broker: broker.status(), batches: driver.batches }),
    masterUrl: () => {
      const leader = view.leaderAt(performance.now());
      return redirectBaseOf(leader && { ...leader, log: view.masterLog });
    },
    leader: () => {
      const leader = view.leaderAt(performance.now());
      return leader && { ...leader, answersReads: view.masterAnswersReads };
    },
    eligibility: () => view.eligibility,
    askForPreVotes: (onAnswer) => {
      onPreVoteAnswer = onAnswer;
      driver.dispatch({ type: 'preVote', random: Math.random() });
    },
    recordProbe: (probe, isGone) => driver.dispatch({ type: 'queueProbed', probe, isGone }),
    faults: () => injector.settings,
    setFaults: (change) => driver.setFaults(change),
  };
}

function createMachine({ settings, store }: NodeContext<SecondarySettings>): SecondaryMachine {
  const self = { node: settings.nodeId, store: store.storeId };
  const inMemory = isInMemory(store.kind);
  const { opened: outline, openedPart: lastPart, hardState, checksum, baseIndex } = store;
  const machineSettings = { ...settings, ...self, inMemory, logId: namedLogId(settings) };
  return new SecondaryMachine(secondaryParts(machineSettings, { outline, lastPart, hardState, checksum, baseIndex }));
}

/**
 * Creates the reader behind the HTTP read routes. Its `head` is this node's last entry, and `logHead` the
 * master's.
 */
function createReader(view: SecondaryView, lag: LagWatch, context: NodeContext<SecondarySettings>): StoreReader {
  const { store, restart } = context;
  const position = () => {
    const { firstVisible: first, lastInput, applied: head, head: logHead, commit, epoch, outline, masterUrl } = view;
    return {
      first,
      lastInput,
      head,
      commit,
      epoch,
      log: outline.identity,
      logHead: masterUrl === null ? null : logHead,
    };
  };
  const foreign = () => {
    const { foreignMaster, identity: log, applied: lastSeq } = view;
    return foreignMaster === null || log === null ? null : { log, lastSeq };
  };
  const staleness = (): Staleness | null => {
    const { status } = view;
    if (status === 'removed' || status === 'differs') return status;
    if (view.leaderAt(performance.now()) === null) return 'no-master';
    if (lag.isLagging) return 'lagging';
    return status === 'ok' ? null : 'catching-up';
  };
  return new StoreReader(store, view.outline, position, restart, foreign, staleness);
}
