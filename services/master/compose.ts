/**
 * Puts a master together: machine, reader, broker, driver, and those who wait for them. It has a
 * file of its own, beside main.ts, so that tests put together what the process does.
 */

import type { LogReader } from '#http/reading/log-reader';
import type { Staleness } from '#http/reading/staleness';
import { StoreReader } from '#http/reading/store-reader';
import { edgeOptionsOf, traceTo } from '#node/broker-edge';
import type { MeasuredNode, NodeContext } from '#node/opening';
import { missedHeartbeatsMs, namedLogId } from '#process/node-settings';
import type { EntryContent } from '#protocol/entry';
import { isInMemory } from '#protocol/store-kind';
import { topologyOf } from '#protocol/topology';
import { BackupSource } from '#storage/backup/source';
import { type LogStore, StorageError } from '#storage/log-store';
import { AppendRequests } from './append-requests';
import { AppendQueue } from './broker/appends/queue';
import { CommittedStream } from './broker/committed/stream';
import { MasterBroker } from './broker/master-broker';
import { QueueWatch } from './broker/queue-watch';
import type { MasterSettings } from './config';
import type { MasterEvent, Transfer, Trim } from './core/events';
import { MasterMachine } from './core/master';
import type { MasterCoreSettings as CoreSettings } from './core/settings';
import type { MasterView, Tenure } from './core/view';
import { MasterDriver } from './driver';
import { masterHealth, masterReadiness, memberHealth } from './health';
import { EntryHistory } from './history/entry-history';
import { RecordedMachine } from './history/recorded-machine';
import { AppendMeter } from './metrics/append-meter';
import { exposureNow } from './metrics/exposure-now';
import { masterReadings } from './metrics/readings';
import { OperatorRequests } from './operator-requests';
import { OutdatedNodes } from './outdated-nodes';
import type { MasterPort } from './ports';
import { ReadRequests } from './read-requests';
import { MasterReporter } from './report';
import { Retention } from './retention/retention';
import { VoterClocks } from './retention/voter-clocks';
import { MasterTracing } from './tracing';

export type MasterNode = MasterPort &
  Required<MeasuredNode> & {
    /**
     * Lets a node take over, or the most up-to-date one (null). `ready`: this node must end its reign
     * now.
     */
    handOver(to: string | null): Promise<Transfer>;
    /** Whether it can go on as the master, where another node could lead. */
    tenure(): Tenure;
    /** Whether a node is up that could lead next. */
    hasHeir(): boolean;
    /** Milliseconds for which a write to the store has been under way; 0: none is. */
    storingMs(): number;
  };

const FIXED_ROLE = 'This process has a fixed role. Leadership transfer requires PROMOTABLE=true.';

export function createMaster(context: NodeContext<MasterSettings>): MasterNode {
  const { settings, store, logger } = context;
  const { opened: outline, promised, checksum, baseIndex } = store;
  const ids = {
    seqOfId: (id: string) => requests.seqOfId(id),
    hadText: (id: string, content: EntryContent) => requests.hadText(id, content),
  };
  const history = new EntryHistory(Math.max(1, settings.historyEntries));
  const start = { outline, promised, checksum, baseIndex, ...ids };
  const machine =
    settings.historyEntries === 0
      ? new MasterMachine(coreSettings(settings, store), start)
      : new RecordedMachine(coreSettings(settings, store), start, history);
  const { view } = machine;
  const reader = createReader(view, context);
  const dispatch = (event: MasterEvent) => driver.dispatch(event);
  const appends = new AppendMeter(settings.defaultWriteConcern);
  const tracing = MasterTracing.create(view, logger);
  const requests: AppendRequests = new AppendRequests({
    tracing,
    store,
    meter: appends,
    reader,
    dispatch,
    onDamage: context.restart,
    limit: {
      knownBytes: () => broker.sizes.limit.knownBytes,
      isKnown: (bytes) => broker.sizes.limit.isKnown(bytes),
      learn: (bytes) => broker.sizes.learn(bytes),
    },
  });
  const operators = new OperatorRequests({
    next: () => requests.next(),
    dispatch,
    confirmLock: () => broker.confirmLock(),
  });
  const reads = new ReadRequests({ next: () => requests.next(), dispatch });
  const outdated = new OutdatedNodes(logger);
  const clocks = new VoterClocks();
  const broker = new MasterBroker(
    {
      tracing,
      ...edgeOptionsOf(settings, context.brokers),
      queueType: settings.queueType,
      queueMaxBytes: settings.queueBytesMax,
      members: () => view.members,
      hasOwnQueue: settings.promotable,
      holdsLog: () => view.holdsLog,
      worksAlone: () => view.worksAlone(performance.now()),
      controlExpiresMs: missedHeartbeatsMs(settings),
    },
    {
      locked: () => dispatch({ type: 'locked' }),
      up: (state) => driver.becomeUp(state),
      down: () => dispatch({ type: 'down' }),
      blockedChanged: (reason) => dispatch({ type: 'blocked', blocked: reason !== null }),
      troubleChanged: (reason) => dispatch({ type: 'brokerTrouble', reason }),
      messageLimitChanged: (bytesMax) => dispatch({ type: 'messageLimit', bytesMax }),
      message: (message, replyTo, sentAt) => {
        if ('node' in message) outdated.noteUpgraded(message.node);
        if (message.type === 'heartbeat' && sentAt !== null && view.members.includes(message.node))
          clocks.record(message.node, sentAt, performance.now());
        driver.receive(message, replyTo);
      },
      malformed: (what) => outdated.noteMalformed(what),
      callbackThrew: context.fail,
      trace: traceTo(logger),
    },
  );
  const queues = createQueueWatch(view, context);
  const { retention: bounds } = settings;
  const stream = createStream(reader, context);
  const trim = async (before: number): Promise<Trim> => {
    const published = Math.max(stream?.published ?? before, view.first - 1);
    const isCommitted = before - 1 <= view.commit;
    if (view.phaseName === 'reigning' && isCommitted && before - 1 > published)
      return { outcome: 'not-published', published };
    return operators.trim(before);
  };
  const retention =
    bounds === null ? null : new Retention({ node: settings.nodeId, bounds, store, reader, view, clocks, trim });
  const backups = new BackupSource({ ...context, view });
  const driver: MasterDriver = new MasterDriver({
    ...context,
    machine,
    backups,
    reader,
    broker,
    queues,
    retention,
    requests,
    reads,
    operators,
    tracing,
  });

  const members = () => memberHealth(view, queues, performance.now());
  const exposure = () => exposureNow(view, members(), store).catch(nullIfUnreadable);
  const reporter = new MasterReporter({
    view,
    store,
    appends,
    httpUrl: () => machine.httpUrl,
    health: () => node.health(),
    members: (now) => memberHealth(view, queues, now),
    arrivedAt: (request) => requests.arrivedAt(request),
  });
  const node: MasterNode = {
    node: settings.nodeId,
    reader,
    backups,
    start: (httpUrl) => driver.start(httpUrl),
    release: (why) => driver.release(why),
    stop: () => driver.stop(),
    append: (request, client) => requests.append(request, client),
    appendAll: (request, client) => requests.appendAll(request, client),
    appendEach: (sections, client, lines) => requests.appendEach(sections, client, lines),
    awaitConcern: (request, client) => requests.awaitConcern(request, client),
    confirmRead: () => reads.confirm(),
    replication: (seq) => view.replication(seq),
    history: (seq) => history.of(seq),
    leaderUrl: () => (view.phaseName === 'standby' ? (view.reigningElsewhere?.httpUrl ?? null) : null),
    members,
    nodes: () => view.nodes,
    whatIf: (lost) => view.whatIf(performance.now(), lost),
    removeMember: (node) => operators.changeMember('remove', node),
    admitMember: (node) => operators.changeMember('admit', node),
    forcePlan: (begin) => view.forcePlan(performance.now(), begin),
    force: (begin, approved) => operators.force(begin, approved),
    trim,
    transfer: async () => ({ outcome: 'impossible', detail: FIXED_ROLE }),
    handOver: (to) => operators.transfer(to),
    tenure: () => view.tenure,
    hasHeir: () => view.hasHeir,
    storingMs: () => driver.storingMs,
    health: () => {
      const { shortage } = store;
      const hindrances = [...broker.warnings, ...(queues?.warnings ?? []), ...(retention?.warnings ?? [])];
      const policiesUnknown = queues === null ? 'MANAGEMENT_URL is not set' : queues.unknown;
      const { dropped, malformed } = broker.status();
      const counted = { fetches: driver.fetchesSent, dropped, malformed };
      const said = { outdated: outdated.names, shortage, hindrances, policiesUnknown, counted };
      return masterHealth({ view, settings, members: members(), ...said }, performance.now());
    },
    report: () => reporter.read(),
    exposure,
    readiness: () => masterReadiness(view, store.shortage, performance.now()),
    readings: async () => {
      const { batches, fetchesSent: fetches } = driver;
      const counted = { appends, batches, fetches, broker: broker.status() };
      return masterReadings({
        view,
        members: members(),
        exposure: await exposure(),
        ...counted,
        now: performance.now(),
      });
    },
  };
  for (const work of [createAppendQueue(node, requests, context), stream]) if (work !== null) broker.accompany(work);
  return node;
}

/** The stream of committed entries; null when the settings ask for none. */
function createStream(reader: LogReader, context: NodeContext<MasterSettings>): CommittedStream | null {
  const { committedStream: bounds } = context.settings;
  return bounds === null ? null : new CommittedStream({ ...besideParts(context), reader, bounds });
}

/** The queue that takes appends; null when the settings ask for none. */
function createAppendQueue(
  master: MasterPort,
  { seqOfId }: AppendRequests,
  context: NodeContext<MasterSettings>,
): AppendQueue | null {
  const { settings } = context;
  return settings.appendQueue ? new AppendQueue({ ...besideParts(context), ...settings, master, seqOfId }) : null;
}

/** What every work at the broker beside the log itself needs. */
function besideParts({ settings, logger, fail }: NodeContext<MasterSettings>) {
  return { topology: topologyOf(settings.logName), trace: traceTo(logger), fail };
}

/** A store that cannot be read says so elsewhere: `/health` and `/metrics` answer all the same. */
function nullIfUnreadable(error: unknown): null {
  if (error instanceof StorageError) return null;
  throw error;
}

function createReader(view: MasterView, { store, restart }: NodeContext<MasterSettings>): StoreReader {
  const position = () => {
    const { firstVisible: first, head, commit, epoch, outline, phaseName } = view;
    const logHead = phaseName === 'reigning' ? head : null;
    return { first, head, commit, epoch: epoch.epoch, log: outline.identity, logHead };
  };
  const foreign = () => {
    const { identity: log, head: lastSeq } = view;
    return log === null || view.anotherLog(performance.now()) === null ? null : { log, lastSeq };
  };
  const staleness = (): Staleness | null => {
    if (view.phaseName !== 'reigning') return 'no-master';
    return view.quorum.ok && !view.isCutOff ? null : 'no-quorum';
  };
  return new StoreReader(store, view.outline, position, restart, foreign, staleness);
}

/** Null: no management API is known. */
function createQueueWatch(view: MasterView, { settings, logger }: NodeContext<MasterSettings>): QueueWatch | null {
  const { managementUrl, urls } = settings.broker;
  if (managementUrl === null) return null;
  const topology = topologyOf(settings.logName);
  return new QueueWatch({
    managementUrl,
    amqpUrl: urls[0] ?? '',
    queueOf: (node) => topology.entriesQueue(node),
    otherQueues: () => [topology.repliesQueue, ...view.members.map((node) => topology.controlQueue(node))],
    appendQueues: settings.appendQueue ? topology : null,
    queueBytesMax: settings.queueBytesMax,
    members: () => (view.phaseName === 'reigning' ? view.members : []),
    logger,
    now: () => performance.now(),
  });
}

/**
 * What the core is told of the settings: a standby, and a node that follows a log by its id, begin
 * none. A permission in this very folder says what LOG_ID=new says, once.
 */
function coreSettings(settings: MasterSettings, store: LogStore): CoreSettings {
  const logId = namedLogId(settings);
  const mode = settings.logId === 'new' || store.mayBegin ? 'new' : 'auto';
  const birth = settings.standby || logId !== null ? 'never' : mode;
  const { nodeId: node, retention } = settings;
  const idRetention = retention?.ids ?? null;
  return { ...settings, idRetention, node, store: store.storeId, birth, logId, inMemory: isInMemory(store.kind) };
}
