/**
 * Draws the *profile* of a simulated run from its seed: the nodes, the rates of faults, and the acts and
 * schedule of the nemesis.
 *
 * A *tame* run has only ordinary faults. A *wild* run also explores the borders of a log's life: nodes start
 * late, disks are swapped or come from another log, and operators force the log.
 *
 * Saved seeds must keep their runs, so the order and number of random draws must not change. A new feature
 * draws from a generator of its own (`random.split`), which leaves the other draws as they are.
 */
import type { Timers } from '#protocol/election-timeout';
import { messageBytesOf } from '#protocol/wire/batch-size';
import type { SeededRandom } from '#simulator/seeded-random';
import { CALM, type Faults } from '../model/faults';

/** The schedules that any run may draw. */
const TAME_SCHEDULES = ['random', 'swizzle', 'short reigns', 'chosen order', 'wipe after ack', 'figure 8'] as const;
/** The further schedules that wild runs may draw. */
const BORDER_SCHEDULES = ['list changes', 'births', 'split votes', 'lost majority'] as const;
/** The schedules for in-memory stores and fixed roles. */
const MEMORY_SCHEDULES = ['restarts', 'restarts after failover'] as const;
/**
 * The schedules that run only when they are requested. No seed draws them, so that saved seeds keep their
 * runs.
 */
const NAMED_SCHEDULES = [...MEMORY_SCHEDULES, 'bit rot', 'fallback lock', 'unsynced'] as const;
export const SCHEDULES = [...TAME_SCHEDULES, ...BORDER_SCHEDULES, ...NAMED_SCHEDULES] as const;
export type Schedule = (typeof SCHEDULES)[number];

/**
 * The acts that `Nemesis.act` can perform in any run. Some names need an explanation:
 *
 * - `cut` keeps a node off the broker for a while, and `blink` only severs its current connections.
 * - `purge` empties a node's queue, and `block` raises a broker alarm that blocks publishers.
 * - `delay` slows a secondary down, and `pause` stops it from taking entries.
 * - `wipe` empties a store, and `damage` leaves a prefix of its log. In both cases the store gets a new id.
 */
const ACTIONS = [
  'kill',
  'freeze',
  'cut',
  'blink',
  'restart broker',
  'lose broker data',
  'purge',
  'delete queue',
  'block',
  'fill disk',
  'slow disk',
  'delay',
  'pause',
  'wipe',
  'damage',
  'remove',
  'admit',
  'transfer',
  'break host',
] as const;
export type Action = (typeof ACTIONS)[number];

/** The acts that only wild runs perform. strange-disks.ts describes them. */
export const WILD_ACTIONS = [
  'former life',
  'another log',
  'swap',
  'roll back',
  'force',
  'lose broker and disk',
  'two holders',
] as const;
export type WildAction = (typeof WILD_ACTIONS)[number];

/** The additional settings of a wild run. */
interface Wild {
  readonly actions: readonly WildAction[];
  /**
   * The run also performs acts that the log is not guaranteed to survive (docs/guarantees.md). If false, such
   * acts are skipped.
   */
  readonly isBeyond: boolean;
  /**
   * The nodes that start late, each with its start time in milliseconds. Infinity means that the node starts
   * only when the faults are healed.
   */
  readonly late: ReadonlyMap<string, number>;
  /** The nodes that the masters' settings do not name. They become members by joining. */
  readonly guests: readonly string[];
}

export interface Profile {
  /**
   * The severity of the faults, from `calm` to `hellish`. In `amnesia`, all stores are in memory and lost at
   * once.
   */
  readonly name: 'calm' | 'breezy' | 'stormy' | 'hellish' | 'amnesia';
  readonly masters: readonly string[];
  readonly secondaries: readonly string[];
  /**
   * Any node may lead. `masters` and `secondaries` then list the same nodes, and `masters` also lists the
   * guests of a wild run.
   */
  readonly isPromotable: boolean;
  /**
   * The number of hosts, each with one broker of a RabbitMQ cluster. With several hosts, a promotable run
   * breaks one of them after it has converged.
   */
  readonly hosts: number;
  readonly schedule: Schedule;
  /** The time from the start of the run until the faults are healed, in milliseconds. */
  readonly troubleMs: number;
  /** The mean time between two random acts of the nemesis, in milliseconds. */
  readonly calmMs: number;
  readonly actions: readonly Action[];
  readonly faults: Faults;
  readonly tickMs: number;
  readonly timers?: Readonly<Record<string, Timers>>;
  /** If true, every wire message is encoded and decoded by the real codec. */
  readonly asBytes: boolean;
  readonly inFlightBytesMax: number;
  readonly bufferBytesMax: number;
  readonly clients: number;
  /** The mean time between two operations of a client, in milliseconds. */
  readonly thinkMs: number;
  /** Nodes become members by joining, and an operator removes and admits some. */
  readonly openMembership: boolean;
  /** Stores are in memory: a kill loses them. */
  readonly inMemory: boolean;
  /** Clients also use streams and a consumer. */
  readonly hasStreams: boolean;
  /** The run begins with a log of format 2 on the disks, and not with a bootstrap. */
  readonly hasOldLog: boolean;
  /** An operator erases entries. No seed draws this, so that saved seeds keep their runs. */
  readonly hasErasures?: boolean;
  /** The broker's message size limit. Without a value there is no limit. */
  readonly messageBytesMax?: number | undefined;
  /** The settings of a wild run, or null if the run is tame. */
  readonly wild: Wild | null;
}

/**
 * The properties that the caller fixes instead of leaving them to the seed, such as the options of
 * `npm run sim`.
 */
export interface ProfileWish {
  readonly schedule?: Schedule;
  readonly promotable?: boolean;
  readonly wild?: boolean;
  readonly streams?: boolean;
  readonly oldLog?: boolean;
  readonly erasures?: boolean;
  /** Whether the broker delivers messages of every type late or twice. */
  readonly stragglers?: boolean;
  /** Whether the run ends on slow disks and links. True also raises the limits, so that large appends fit. */
  readonly slow?: boolean;
  /**
   * With `fast`, all nodes have the timers of a fast failover. With `mixed`, each node draws its own. Without
   * a value, all nodes have the default timers.
   */
  readonly timers?: 'fast' | 'mixed';
}

/**
 * The share of the eligible runs that are wild. The others stay tame, so that ordinary faults keep their
 * coverage.
 */
const WILD_SHARE = 0.25;
/** The share of the runs in which any node may lead. */
const PROMOTABLE_SHARE = 0.3;
/** The share of the eligible promotable runs that have three hosts. */
const HOSTS_SHARE = 0.6;
/** The share of the runs in which an operator pauses secondaries now and then. */
const PAUSE_SHARE = 0.1;
const STREAMS_SHARE = 0.6;
/** The share of the runs with disks that begin with a log of format 2. */
const OLD_LOG_SHARE = 0.15;
/** The share of the runs in which the broker delivers messages of every type late or twice. */
const STRAGGLERS_SHARE = 0.35;
const DEFAULT_LIMITS = { inFlightBytesMax: 1 << 26, bufferBytesMax: 1 << 24 };

export function drawProfile(random: SeededRandom, wish: ProfileWish = {}): Profile {
  const cluster = withTimers(drawCluster(random, wish), wish, random);
  const hasOldLog = !cluster.inMemory && (wish.oldLog ?? random.split('old log').chance(OLD_LOG_SHARE));
  const profile = withStragglers(
    { ...cluster, hasOldLog, ...(wish.erasures === true && { hasErasures: true }) },
    wish,
    random.split('stragglers'),
  );
  const streams = random.split('streams');
  // The chance is drawn even if the wish decides, so that the wish does not shift the draws in `withStreams`.
  const hasStreams = streams.chance(STREAMS_SHARE);
  const drawn = (wish.streams ?? hasStreams) ? withStreams(profile, streams) : profile;
  return wish.slow === true ? { ...drawn, ...DEFAULT_LIMITS, messageBytesMax: undefined } : drawn;
}

/** Whether the run has the product's default limits, which allow appends of several megabytes. */
export function takesLargeAppends({ inFlightBytesMax, bufferBytesMax, messageBytesMax }: Profile): boolean {
  const hasDefaultLimits =
    inFlightBytesMax === DEFAULT_LIMITS.inFlightBytesMax && bufferBytesMax === DEFAULT_LIMITS.bufferBytesMax;
  return hasDefaultLimits && messageBytesMax === undefined;
}

const FAST = { heartbeatIntervalMs: 175, electionTimeoutMs: 350 };

function withTimers(profile: Profile, { timers }: ProfileWish, random: SeededRandom): Profile {
  if (timers === undefined) return profile;
  const choices = timers === 'fast' ? [FAST] : [FAST, { heartbeatIntervalMs: 175 }, { heartbeatIntervalMs: 500 }];
  const nodes = [...profile.masters, ...profile.secondaries];
  const timerRandom = random.split('timers');
  // These runs use the product's tick. Other runs save steps with longer ticks, but with short timers each
  // such tick would look like a pause of the process.
  return { ...profile, tickMs: 20, timers: Object.fromEntries(nodes.map((node) => [node, timerRandom.pick(choices)])) };
}

function withStragglers(profile: Profile, wish: ProfileWish, random: SeededRandom): Profile {
  const isDrawn = random.chance(STRAGGLERS_SHARE) && profile.name !== 'calm';
  if (!(wish.stragglers ?? isDrawn)) return profile;
  const stragglers = { stragglerRate: 0.05 + 0.45 * random.next(), stragglerMs: random.pick([300, 3_000, 10_000]) };
  return { ...profile, faults: { ...profile.faults, ...stragglers } };
}

function withStreams(profile: Profile, random: SeededRandom): Profile {
  return {
    ...profile,
    hasStreams: true,
    // With this limit, the longest record fits into one broker message, but most atomic appends must be
    // split.
    messageBytesMax: random.chance(0.7) ? messageBytesOf(random.between(1_200, 2_500)) : undefined,
  };
}

function drawCluster(random: SeededRandom, wish: ProfileWish): Profile {
  const drawn = drawTame(random, wish);
  if (wish.schedule === 'fallback lock') return onHostsWithStandby(withLastingDisks(drawn));
  const lasting = wish.schedule === 'bit rot' ? withLastingDisks(drawn) : drawn;
  const tame = wish.schedule === 'unsynced' ? { ...lasting, actions: [], inMemory: false } : lasting;
  if (MEMORY_SCHEDULES.some((each) => each === wish.schedule))
    return inMemoryWithStandby(tame, random.split('restarts'));
  const isPromotable = random.split('promotable').chance(PROMOTABLE_SHARE);
  const profile = (wish.promotable ?? isPromotable) ? withPromotableNodes(tame, random.split('hosts')) : tame;
  const wild = random.split('wild');
  const isDrawnWild = wild.chance(WILD_SHARE);
  const isWild = wish.wild ?? (isDrawnWild && wish.schedule === undefined);
  const fitsWild = !profile.inMemory && profile.name !== 'amnesia' && profile.name !== 'calm';
  return fitsWild && isWild ? drawWild(profile, wild) : profile;
}

/**
 * Removes the acts that lose a store or a member, so that each record keeps the copy that `bit rot` has
 * spared.
 */
function withLastingDisks(profile: Profile): Profile {
  const excluded: readonly Action[] = ['wipe', 'damage', 'remove', 'admit'];
  const secondaries = profile.secondaries.length < 2 ? ['s1', 's2'] : profile.secondaries;
  const actions = profile.actions.filter((action) => !excluded.includes(action));
  return { ...profile, secondaries, actions, inMemory: false, openMembership: false };
}

/**
 * Adapts a profile to `fallback lock`. Its runs must outlast the loss of a host, so a light load keeps them
 * cheap.
 */
function onHostsWithStandby(profile: Profile): Profile {
  return { ...profile, masters: ['m1', 'm2'], hosts: 3, actions: [], troubleMs: 40_000, clients: 1, thinkMs: 300 };
}

/** Adapts a profile to the schedules that restart most in-memory secondaries at once. */
function inMemoryWithStandby(profile: Profile, random: SeededRandom): Profile {
  const secondaries = Array.from({ length: random.between(2, 4) }, (_, at) => `s${at + 1}`);
  const faults = { ...profile.faults, brokenRate: 0 };
  const cluster = { masters: ['m1', 'm2'], secondaries, inMemory: true, openMembership: false };
  return { ...profile, ...cluster, faults, actions: [], troubleMs: 20_000 };
}

/** Replaces the fixed roles with promotable nodes: one for the master, and one for each secondary. */
function withPromotableNodes(profile: Profile, random: SeededRandom): Profile {
  const nodes = ['n0', ...profile.secondaries.map((_, at) => `n${at + 1}`)];
  const hosts = nodes.length >= 3 && !profile.inMemory && random.chance(HOSTS_SHARE) ? 3 : 1;
  const actions: Action[] = [...profile.actions, 'transfer'];
  if (hosts > 1 && random.chance(0.5)) actions.push('break host');
  return { ...profile, masters: nodes, secondaries: nodes, isPromotable: true, hosts, actions };
}

/**
 * Turns a tame profile into a wild one. `random` is a split generator, so these draws do not affect tame
 * runs.
 */
function drawWild(profile: Profile, random: SeededRandom): Profile {
  const isBeyond = random.chance(0.5);
  const openMembership = random.chance(0.3);
  const losesStores = !openMembership || isBeyond || random.chance(0.5);
  const guests = openMembership ? ['g1'] : [];
  // Removing members while stores are lost can leave a configuration that is stuck for good. So a run that
  // stays within the guarantees does not draw both kinds of act.
  const mayRemove = isBeyond || !losesStores;
  const changes: Action[] = openMembership && mayRemove ? ['remove', 'admit'] : [];
  const losses: Action[] = losesStores ? (['wipe', 'damage'] as const).filter(() => random.chance(0.5)) : [];
  const excluded: readonly Action[] = ['remove', 'admit', 'wipe', 'damage'];
  const tame = profile.actions.filter((action) => !excluded.includes(action) && random.chance(0.6));
  const actions = WILD_ACTIONS.filter((action) => random.chance(0.6) && fitsWildRun(action, { isBeyond, losesStores }));
  const late = new Map<string, number>();
  for (const node of new Set([...profile.masters, ...profile.secondaries, ...guests]))
    if (random.chance(0.2))
      late.set(node, random.chance(0.3) ? Number.POSITIVE_INFINITY : random.below(profile.troubleMs));
  return {
    ...profile,
    masters: profile.isPromotable ? [...profile.masters, ...guests] : profile.masters,
    schedule: drawWildSchedule(profile, isBeyond, random),
    calmMs: Math.min(profile.calmMs, 800),
    openMembership,
    actions: [...tame, ...changes, ...losses],
    wild: { actions, isBeyond, late, guests },
  };
}

function drawWildSchedule(
  { schedule, masters, secondaries }: Profile,
  isBeyond: boolean,
  random: SeededRandom,
): Schedule {
  const drawn = random.pick(['random', 'random', schedule, random.pick(BORDER_SCHEDULES)] as const);
  const canTakeTurns = masters.length > 1 && secondaries.length > 1;
  const fitsCluster = canTakeTurns || !TWO_MASTER_SCHEDULES.has(drawn);
  const fitsGuarantees = isBeyond || drawn !== 'lost majority';
  return fitsCluster && fitsGuarantees ? drawn : 'random';
}

/**
 * Whether a wild run may draw the act. `force` and `roll back` are only for runs that go beyond the
 * guarantees. All other acts except `two holders` take a node's store away, so they need a run that may lose
 * stores.
 */
function fitsWildRun(
  action: WildAction,
  { isBeyond, losesStores }: { isBeyond: boolean; losesStores: boolean },
): boolean {
  if (action === 'force' || action === 'roll back') return isBeyond;
  return losesStores || action === 'two holders';
}

/** The schedules in which two masters take turns. They also need at least two secondaries. */
const TWO_MASTER_SCHEDULES: ReadonlySet<Schedule> = new Set([
  'short reigns',
  'figure 8',
  'wipe after ack',
  'list changes',
  'split votes',
  'lost majority',
]);

function isBorder(schedule: Schedule): boolean {
  return (BORDER_SCHEDULES as readonly string[]).includes(schedule);
}

function drawSeverity(random: SeededRandom): 0 | 1 | 2 | 3 {
  const roll = random.next();
  if (roll < 0.1) return 0;
  if (roll < 0.4) return 1;
  return roll < 0.8 ? 2 : 3;
}

function drawTame(random: SeededRandom, wish: ProfileWish): Profile {
  const severity = drawSeverity(random);
  const isAmnesia = wish.schedule === undefined && random.chance(0.03);
  const schedule = wish.schedule ?? (severity === 0 ? 'random' : drawSchedule(random));
  const needsTwoMasters = TWO_MASTER_SCHEDULES.has(schedule);
  const hasTwoMasters = !isAmnesia && (random.chance(0.6) || needsTwoMasters);
  const secondaryCount = needsTwoMasters ? random.between(2, 4) : drawSecondaryCount(random);
  const inMemory = isAmnesia || (random.chance(0.1) && !isBorder(schedule));
  const openMembership = !inMemory && schedule !== 'wipe after ack' && random.chance(0.15);
  return {
    name: isAmnesia ? 'amnesia' : (['calm', 'breezy', 'stormy', 'hellish'] as const)[severity],
    masters: hasTwoMasters ? ['m1', 'm2'] : ['m1'],
    secondaries: Array.from({ length: secondaryCount }, (_, at) => `s${at + 1}`),
    isPromotable: false,
    hosts: 1,
    schedule,
    troubleMs: schedule === 'random' ? random.between(4_000, 14_000) : random.between(8_000, 20_000),
    calmMs: [100_000, 1_500, 600, 250][severity] ?? 600,
    actions: drawActions(random, openMembership),
    openMembership,
    faults: withDropsAndDelays(drawFaults(random, severity, inMemory), schedule, random),
    tickMs: random.pick([50, 100, 100, 150]),
    asBytes: random.chance(0.05),
    inFlightBytesMax: random.chance(0.2) ? random.between(2_000, 10_000) : DEFAULT_LIMITS.inFlightBytesMax,
    bufferBytesMax: random.chance(0.3) ? random.between(300, 3_000) : DEFAULT_LIMITS.bufferBytesMax,
    clients: random.between(1, 4),
    thinkMs: random.pick([30, 100, 300]),
    inMemory,
    hasStreams: false,
    hasOldLog: false,
    wild: null,
  };
}

/**
 * Adds drops and delays to some runs of `figure 8`, so that more records are in flight or missing when a
 * leadership ends.
 */
function withDropsAndDelays(faults: Faults, schedule: Schedule, random: SeededRandom): Faults {
  if (schedule !== 'figure 8' || random.chance(0.4)) return faults;
  return { ...faults, dropRate: random.next() * 0.5, skewMs: random.below(800), storeMs: random.between(1, 60) };
}

/**
 * Draws the acts of a run. `admit` and `pause` come from split generators, so that saved seeds keep their
 * other draws. `withPromotableNodes` adds `transfer` and `break host`.
 */
function drawActions(random: SeededRandom, openMembership: boolean): Action[] {
  const drawnElsewhere: readonly Action[] = ['admit', 'pause', 'transfer', 'break host'];
  const drawn = ACTIONS.filter(
    (action) => !drawnElsewhere.includes(action) && random.chance(0.5) && fitsTameRun(action, openMembership),
  );
  if (drawn.includes('remove') && random.split('admit').chance(0.7)) drawn.push('admit');
  if (random.split('pause').chance(PAUSE_SHARE)) drawn.push('pause');
  return drawn;
}

/**
 * Whether a tame run may draw the act. Its random acts never include both removals and losses of stores,
 * because together they can leave a configuration that is stuck for good.
 */
function fitsTameRun(action: Action, openMembership: boolean): boolean {
  if (action === 'remove') return openMembership;
  return !openMembership || (action !== 'wipe' && action !== 'damage');
}

function drawSchedule(random: SeededRandom): Schedule {
  return random.chance(0.4) ? 'random' : random.pick(TAME_SCHEDULES);
}

/** Draws the number of secondaries. With the master, a cluster has 1 to 7 nodes, and mostly 3 to 5. */
function drawSecondaryCount(random: SeededRandom): number {
  return random.chance(0.7) ? random.between(2, 4) : random.between(0, 6);
}

function drawFaults(random: SeededRandom, severity: number, inMemory: boolean): Faults {
  if (severity === 0) return { ...CALM };
  const drawRate = (rate: number): number => (random.chance(0.4) ? random.next() * rate * severity : 0);
  const drawMs = (ms: number): number => (random.chance(0.5) ? random.between(1, ms * severity) : 0);
  return {
    ...CALM,
    hopMs: random.between(1, 10),
    slowHopRate: drawRate(0.03),
    slowHopMs: drawMs(300),
    skewMs: drawMs(100),
    duplicateRate: drawRate(0.05),
    lostConfirmRate: drawRate(0.05),
    nackRate: drawRate(0.05),
    confirmMs: drawMs(50),
    confirmGroupMs: random.chance(0.3) ? random.between(5, 100) : 0,
    requeueToBackRate: drawRate(0.3),
    controlLossRate: drawRate(0.05),
    brokerNoticesMs: drawMs(700),
    nodeNoticesMs: drawMs(700),
    reconnectMs: random.between(50, 800),
    queueBytesMax: random.chance(0.2) ? random.between(500, 5_000) : 0,
    prefetch: random.pick([1, 4, 64, 64]),
    dropRate: drawRate(0.06),
    repeatRate: drawRate(0.06),
    failRate: drawRate(0.04),
    storeMs: random.between(1, 8),
    slowStoreRate: drawRate(0.05),
    slowStoreMs: drawMs(500),
    fullRate: drawRate(0.01),
    brokenRate: inMemory ? 0 : drawRate(0.002),
    tornRate: random.chance(0.7) ? random.next() : 0,
  };
}

function describeWild({ actions, isBeyond, late, guests }: Wild): string {
  const starts = [...late].map(
    ([node, ms]) => `${node} ${ms === Number.POSITIVE_INFINITY ? 'in the end' : `at ${ms}`}`,
  );
  return `wild${isBeyond ? ', beyond what is guaranteed' : ''}: ${actions.join(', ')}; late: ${starts.join(', ')}; guests: ${guests.join(', ')}`;
}

/**
 * Whether the run has a single master whose disk is never lost. Every acknowledged append must then survive,
 * whatever its `w`.
 */
export function keepsAll({ masters, schedule, actions, inMemory, wild }: Profile): boolean {
  const losesStores = actions.includes('wipe') || actions.includes('damage') || schedule === 'wipe after ack';
  return masters.length === 1 && !losesStores && !inMemory && wild === null;
}

export function describeProfile(profile: Profile): string {
  const { name, masters, secondaries, schedule, troubleMs, calmMs, actions, inMemory, faults, clients } = profile;
  const nodes = profile.isPromotable
    ? `${masters.length} promotable nodes on ${profile.hosts} host${profile.hosts === 1 ? '' : 's'}`
    : `${masters.length} masters, ${secondaries.length} secondaries`;
  const rates = Object.entries(faults)
    .filter(([key, value]) => value !== CALM[key as keyof Faults])
    .map(([key, value]) => `${key}=${Number(Number(value).toPrecision(3))}`);
  return [
    `${name}, ${schedule}: ${nodes}${inMemory ? ' in memory' : ''}, ${clients} clients`,
    `trouble for ${troubleMs} ms, every ${calmMs} ms one of: ${actions.join(', ')}`,
    rates.join(' '),
    ...(profile.hasErasures === true ? ['erasures'] : []),
    ...(profile.hasOldLog ? ['begins with a log of format 2'] : []),
    ...(profile.hasStreams ? [`streams; message limit: ${profile.messageBytesMax ?? 'none'}`] : []),
    ...(profile.wild === null ? [] : [describeWild(profile.wild)]),
  ].join('\n  ');
}
