/**
 * Creates the parts of a master and connects them: the core, the request handling, the broker adapter and the
 * driver. compose.ts presents the result as one node.
 */
import type { Staleness } from '#http/reading/staleness';
import { StoreReader } from '#http/reading/store-reader';
import { adapterOptionsOf, traceTo } from '#node/broker-adapter';
import { ReplicationLog } from '#node/replication-log';
import type { NodeContext } from '#node/role';
import { logEvent } from '#process/logger';
import { missedHeartbeatsMs, namedLogId } from '#process/node-settings';
import { isInMemory } from '#protocol/store-kind';
import { topologyOf } from '#protocol/topology';
import { BackupSource } from '#storage/backup/source';
import type { LogStore } from '#storage/log-store';
import { AppendQueue } from './broker/appends/queue';
import { CommittedStream } from './broker/committed/stream';
import { MasterBroker } from './broker/master-broker';
import { QueueWatch } from './broker/queue-watch';
import type { MasterSettings } from './config';
import type { MasterEvent, Trim, TrimOptions } from './core/events';
import { MasterMachine } from './core/master';
import type { MasterCoreSettings as CoreSettings } from './core/settings';
import type { MasterView } from './core/view';
import { MasterDriver } from './driver';
import { EntryHistory } from './history/entry-history';
import { RecordedMachine } from './history/recorded-machine';
import { LeadershipLeases } from './leases/leadership-leases';
import { AppendMeter } from './metrics/append-meter';
import type { MasterPort } from './ports';
import { MasterLines } from './replication/replication-lines';
import { AppendRequests } from './requests/append-requests';
import { InheritedTimestamp } from './requests/inherited-timestamp';
import { OperatorRequests } from './requests/operator-requests';
import { PendingRequests } from './requests/pending-requests';
import { StoreLookups } from './requests/store-lookups';
import { lastInputBelow } from './retention/last-input';
import { Retention } from './retention/retention';
import { VoterClocks } from './retention/voter-clocks';
import { MasterTracing } from './tracing';

type Context = NodeContext<MasterSettings>;
type Core = ReturnType<typeof createCore>;
export type MasterParts = ReturnType<typeof createParts>;

/**
 * Returns the broker adapter and the driver. The parts depend on each other in a cycle, so those that are
 * created first reach these two through this function. It must not be called before `createParts` has
 * returned.
 */
type Late = () => { readonly broker: MasterBroker; readonly driver: MasterDriver };

export function createParts(context: Context) {
  const { settings, store } = context;
  const late: Late = () => all;
  const core = createCore(context, late);
  const { view, reader, clocks } = core;
  const { requests, operators, pending, appends } = createRequests(core, context, late);
  const broker = createBroker(core, context, late);
  const queues = createQueueWatch(view, context);
  const { retention: bounds } = settings;
  const stream = createStream(core, context);
  const trim = async (before: number, options?: TrimOptions): Promise<Trim> => {
    // The trim records the last removed entry that is not bookkeeping. A consumer that has missed only
    // bookkeeping can then continue.
    const lastInput = await lastInputBelow(before, view, store);
    return operators.trim(before, stream?.published, { ...options, lastInput });
  };
  const trace = traceTo(context.logger);
  const retention =
    bounds === null ? null : new Retention({ node: settings.nodeId, bounds, store, reader, view, clocks, trim, trace });
  const backups = new BackupSource({ ...context, view });
  const driven = { ...core, backups, broker, queues, retention, requests, pending, operators };
  const all = { ...driven, driver: new MasterDriver({ ...context, ...driven }), appends, stream, trim };
  return all;
}

function createCore(context: Context, late: Late) {
  const { settings, store, logger } = context;
  const { opened: outline, openedPart: lastPart, hardState, checksum, baseIndex } = store;
  const lookups = new StoreLookups(store, context.restart);
  const { seqOfId, headOf, hadText } = lookups;
  const history = new EntryHistory(Math.max(1, settings.historyEntries));
  const start = { outline, lastPart, hardState, checksum, baseIndex, seqOfId, headOf, hadText };
  const machine =
    settings.historyEntries === 0
      ? new MasterMachine(coreSettings(settings, store), start)
      : new RecordedMachine(coreSettings(settings, store), start, history);
  const { view } = machine;
  const reader = createReader(view, context);
  // A lease tells a standby consumer that another instance is alive. Leases are kept in memory, and end with
  // the leadership.
  const leases = new LeadershipLeases(view);
  reader.watch(() => leases.follow());
  const dispatch = (event: MasterEvent) => late().driver.dispatch(event);
  // The read starts with the leadership's first write, so that the first append rarely has to wait for it.
  const inherited = new InheritedTimestamp({ view, store, dispatch, fail: context.fail });
  reader.watch(() => void inherited.follow());
  const clocks = new VoterClocks();
  // New entries get this node's time, unless its clock lags behind the median of the nodes' clocks. They then
  // get the median. An even number of clocks has two middle ones, and `tie` chooses between them. With
  // RETENTION_AGE the later one is used, because a timestamp that is too early would make the entry expire
  // early.
  const tie = (settings.retention?.ageMs ?? null) === null ? 'earlier' : 'later';
  const timestampNow = () => clocks.stamp({ own: Date.now(), now: performance.now() }, view.members, tie);
  const tracing = MasterTracing.create(view, logger, topologyOf(settings.logName).entriesExchange);
  const lines = settings.logsReplication ? new MasterLines(view, new ReplicationLog(logger)) : null;
  return { machine, view, history, lookups, reader, leases, dispatch, inherited, clocks, timestampNow, tracing, lines };
}

function createRequests(core: Core, { settings }: Context, late: Late) {
  const { view, lookups, inherited, dispatch, tracing, timestampNow } = core;
  const meter = new AppendMeter(settings.defaultWriteConcern);
  const pending = new PendingRequests(dispatch);
  const requests = new AppendRequests({
    next: () => pending.next(),
    tracing,
    lookups,
    inherited,
    timestampNow,
    meter,
    dispatch,
    isConfirming: (request) => view.leadership?.reads.has(request) === true,
    situation: () => view.situation(performance.now()),
    limit: {
      knownBytes: () => late().broker.sizes.limit.knownBytes,
      isKnown: (bytes) => late().broker.sizes.limit.isKnown(bytes),
      learn: (bytes) => late().broker.learnSize(bytes),
    },
  });
  const operators = new OperatorRequests(pending, () => late().broker.confirmLock());
  return { requests, operators, pending, appends: meter };
}

function createBroker({ view, dispatch, tracing, clocks }: Core, context: Context, late: Late) {
  const { settings, logger } = context;
  return new MasterBroker(
    {
      tracing,
      ...adapterOptionsOf(settings, context.brokers),
      queueType: settings.queueType,
      queueMaxBytes: settings.queueBytesMax,
      members: () => view.members,
      control: context.control,
      holdsLog: () => view.holdsLog,
      worksAlone: () => view.worksAlone(performance.now()),
      controlExpiresMs: missedHeartbeatsMs(settings),
    },
    {
      locked: () => dispatch({ type: 'locked' }),
      up: (state) => late().driver.becomeUp(state),
      down: () => dispatch({ type: 'down' }),
      controlChanged: (isUp) => late().driver.setControl(isUp),
      blockedChanged: (reason) => dispatch({ type: 'blocked', blocked: reason !== null }),
      troubleChanged: (reason) => dispatch({ type: 'brokerTrouble', reason }),
      messageLimitChanged: (bytesMax) => dispatch({ type: 'messageLimit', bytesMax }),
      message: (message, replyTo, sentAt, mayBeOvertaken) => {
        // The clock is read from every message of a member, including its vote. A new master thus knows the
        // members' time before its first append.
        if ('node' in message && sentAt !== null && view.members.includes(message.node))
          clocks.record(message.node, sentAt, performance.now());
        late().driver.receive(message, replyTo, mayBeOvertaken);
      },
      malformed: (what) => logEvent(logger, 'warn', 'wire.malformed', what),
      callbackThrew: context.fail,
      trace: traceTo(logger),
    },
  );
}

/** Creates the publisher of the committed stream, or returns null if COMMITTED_STREAM is off. */
function createStream({ reader, view }: Core, context: Context): CommittedStream | null {
  const { committedStream: bounds } = context.settings;
  const canTrim = (): boolean => view.canTrim;
  return bounds === null ? null : new CommittedStream({ ...commonBrokerOptions(context), reader, bounds, canTrim });
}

/** Creates the consumer of the AMQP append queue, or returns null if APPEND_QUEUE is off. */
export function createAppendQueue(master: MasterPort, { seqOfId }: StoreLookups, context: Context): AppendQueue | null {
  const { settings } = context;
  if (!settings.appendQueue) return null;
  return new AppendQueue({
    ...commonBrokerOptions(context),
    ...settings,
    grants: settings.http.grants,
    master,
    seqOfId,
  });
}

/** Returns the options that the committed stream and the append queue have in common. */
function commonBrokerOptions({ settings, logger, fail }: Context) {
  return { topology: topologyOf(settings.logName), trace: traceTo(logger), fail };
}

function createReader(view: MasterView, { store, restart }: Context): StoreReader {
  const position = () => {
    const { firstVisible: first, lastInput, head, commit, epoch, outline, logHead } = view;
    return { first, lastInput, head, commit, epoch: epoch.epoch, log: outline.identity, logHead };
  };
  // This node's log counts as foreign if members with another log keep this master from leading.
  const foreign = () => {
    const { identity: log, head: lastSeq } = view;
    return log === null || view.anotherLog(performance.now()) === null ? null : { log, lastSeq };
  };
  const staleness = (): Staleness | null => {
    if (view.phaseName !== 'leader') return 'no-master';
    // A promotable leader may have been replaced without knowing it, if it cannot send (`isCutOff`) or has
    // heard no majority for an election timeout (`isUnheard`).
    return view.quorum.ok && !view.isCutOff && !view.isUnheard ? null : 'no-quorum';
  };
  return new StoreReader(store, view.outline, position, restart, foreign, staleness);
}

/** Creates the watcher of the log's queues, or returns null if MANAGEMENT_URL is not set. */
function createQueueWatch(view: MasterView, { settings, logger }: Context): QueueWatch | null {
  const { managementUrl, urls, urlsFile } = settings.broker;
  if (managementUrl === null) return null;
  const topology = topologyOf(settings.logName);
  return new QueueWatch({
    managementUrl,
    // This URL supplies the credentials if MANAGEMENT_URL names no user. It is a getter, because the file
    // with the URLs may change while the node runs.
    get amqpUrl(): string {
      return (urlsFile?.current() ?? urls)[0] ?? '';
    },
    queueOf: (node) => topology.entriesQueue(node),
    otherQueues: () => [topology.repliesQueue, ...view.members.map((node) => topology.controlQueue(node))],
    appendQueues: settings.appendQueue ? topology : null,
    queueBytesMax: settings.queueBytesMax,
    members: () => (view.phaseName === 'leader' ? view.members : []),
    isBehind: (node) => view.ackedBy(node) < view.head,
    logger,
    now: () => performance.now(),
  });
}

/**
 * Derives the core's settings, above all whether this node may bootstrap a log. A standby never may, and
 * neither may a node whose LOG_ID names a log. Any other node uses the mode `auto`, unless an operator has
 * asked for a new log with LOG_ID=new. core/election/bootstrap.ts lists the evidence that each mode needs.
 *
 * A permission in the data folder (`rlog begin`) has the effect of LOG_ID=new, but only for one bootstrap.
 */
function coreSettings(settings: MasterSettings, store: LogStore): CoreSettings {
  const logId = namedLogId(settings);
  const mustNotBootstrap = settings.standby || logId !== null;
  const modeIfAllowed = settings.logId === 'new' || store.mayBootstrap ? 'new' : 'auto';
  const bootstrap = mustNotBootstrap ? 'never' : modeIfAllowed;
  const { nodeId: node, retention } = settings;
  const idRetention = retention?.ids ?? null;
  return { ...settings, idRetention, node, store: store.storeId, bootstrap, logId, inMemory: isInMemory(store.kind) };
}
