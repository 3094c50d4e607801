/**
 * Measures our cluster and its peers side by side. All systems stay up, and one at a time is under
 * load. For each load, every system gets the same number of warm-up operations and then one turn in each
 * round. The order is reversed from round to round, so that other load on the machine affects all of them.
 */

import { createReadStream, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { finished } from 'node:stream/promises';
import { nullIfMissing } from '#process/system-error';
import type { Options } from '../options';
import { describeCommit, describeMachine, shown, systemLoad } from '../report/report';
import { Contender, type Side } from './contender';
import { etcd } from './etcd';
import { syncOnce, untilQuiet } from './machine';
import { nats } from './nats';
import { installOfficialClients } from './official/install';
import { ownSystem, systemsOnThreeBrokers } from './own';
import {
  type Access,
  APPEND_LOADS,
  LARGE_LOG,
  LOAD_NAMES,
  LOADS,
  type LoadName,
  OTHER_BUILD,
  type PeerName,
  type PeersRun,
  type System,
  VARIANTS,
} from './peer';
import { NotInstalled } from './peer-sandbox';
import { postgres } from './postgres';
import { profiled } from './profiles';
import { rabbitmq } from './rabbitmq';
import { BASELINE, type PeerRow, peerRowsOf } from './ratios';
import { redis } from './redis';
import { delaySyncs } from './sync-delay';

const PEERS: Readonly<Record<PeerName, System>> = { nats, etcd, redis, postgres, rabbitmq };

const TERMS = {
  full: { rounds: 5, streams: 25_000, quietMsMax: 2_000, warmUp: { one: 3_000, many: 20_000, bulk: 2_000 } },
  quick: { rounds: 1, streams: 200, quietMsMax: 0, warmUp: { one: 20, many: 200, bulk: 20 } },
};

/** A profile covers so many turns' time. */
const PROFILE_TURNS = 3;

interface Turn {
  readonly contender: Contender;
  readonly side: Side;
  /** Absent for a peer. */
  readonly row?: PeerRow;
}

export class PeerComparison {
  private readonly terms: (typeof TERMS)['full'];
  private readonly rows: readonly PeerRow[];
  private readonly ours: readonly Contender[];
  private readonly contenders: readonly Contender[];
  private readonly syncMs: number[] = [];
  private readonly load = systemLoad();
  private installed: Promise<void> | null = null;
  private running: Promise<PeersRun> | null = null;
  private hasEnded = false;

  /** @throws Error for the name of a row that does not exist */
  constructor(
    private readonly options: Options,
    private readonly say: (text: string) => void,
  ) {
    this.terms = TERMS[options.isQuick ? 'quick' : 'full'];
    this.rows = peerRowsOf(options);
    const { streams } = this.terms;
    const large = options.hasLargeLog ? [new Contender(ownSystem(options, LARGE_LOG), streams * 10, say)] : [];
    const { otherDist: dist } = options;
    const other = dist === null ? [] : [new Contender(ownSystem({ ...options, dist }, OTHER_BUILD), streams, say)];
    const clustered = (options.hasThreeBrokers ? systemsOnThreeBrokers(options) : []).map(
      (system) => new Contender(system, streams, say),
    );
    this.ours = [new Contender(ownSystem(options), streams, say), ...large, ...other, ...clustered];
    this.contenders = [...this.ours, ...options.peers.map((name) => new Contender(PEERS[name], streams, say))];
  }

  /** A peer that is not installed is no failure. */
  get hasFailed(): boolean {
    return this.contenders.some(({ failure }) => failure !== null && !(failure instanceof NotInstalled));
  }

  /** @param onProgress after each load, so that a run which is stopped has said something */
  run(onProgress: (run: PeersRun) => void): Promise<PeersRun> {
    this.running = this.runLoads(onProgress).finally(() => this.stopSystems());
    return this.running;
  }

  /** Stops whatever runs; returns when nothing of it is left. */
  async end(): Promise<void> {
    this.hasEnded = true;
    await this.stopSystems();
    await this.running?.catch(() => 'it says so itself');
  }

  private async stopSystems(): Promise<void> {
    await Promise.all(this.contenders.map(({ sandbox }) => sandbox.stop()));
  }

  private async runLoads(onProgress: (run: PeersRun) => void): Promise<PeersRun> {
    if (this.options.syncDelayMs > 0) delaySyncs(this.options.syncDelayMs);
    for (const contender of this.contenders) await this.attempt(contender, () => this.start(contender));
    for (const load of LOAD_NAMES.filter((name) => this.rows.some((row) => row.load === name))) {
      await this.measure(load);
      if (load === 'single') await this.follow();
      onProgress(this.soFar());
    }
    return this.soFar();
  }

  private async attempt(contender: Contender, work: () => Promise<unknown>): Promise<void> {
    await contender.attempt(work);
    if (this.hasEnded) throw new Error('the benchmark was stopped');
  }

  private async start(contender: Contender): Promise<void> {
    const { system, sandbox } = contender;
    this.say(`${system.title} …`);
    if (contender === this.ours[0]) this.syncMs.push(syncOnce(sandbox.directory));
    if (system.officialClient !== undefined) {
      this.installed ??= installOfficialClients(this.say, sandbox.signal);
      await this.installed;
    }
    const isLarge = system.title === LARGE_LOG;
    await contender.start(isLarge ? [] : this.rows.map(({ load }) => LOADS[load]));
  }

  private async measure(load: LoadName): Promise<void> {
    const operations = this.terms.warmUp[warmUpKindOf(load)];
    const turns = this.contenders.flatMap((contender) => this.turnsOf(contender, load));
    this.say(`${LOADS[load].title} …`);
    if (load === 'read')
      for (const { contender } of turns) await this.attempt(contender, () => cacheFilesIn(contender.sandbox.directory));
    for (const { contender, side } of turns) {
      const accesses = turns.filter((turn) => turn.contender === contender).length;
      await this.attempt(contender, () => contender.warmUp(side, load, operations / accesses));
    }
    for (let round = 0; round < this.terms.rounds; round += 1)
      for (const turn of round % 2 === 0 ? turns : turns.toReversed())
        await this.attempt(turn.contender, () => this.record(turn, load, round));
    for (const turn of turns) await this.attempt(turn.contender, () => this.profile(turn));
  }

  private async follow(): Promise<void> {
    this.say('a reader that follows the log …');
    for (const contender of this.contenders.filter(({ system }) => !VARIANTS.includes(system.title)))
      for (const side of contender.sides)
        await this.attempt(contender, () => contender.follow(side, this.options.seconds));
  }

  private turnsOf(contender: Contender, load: LoadName): Turn[] {
    return contender.sides.flatMap((side): Turn[] => {
      if (!this.ours.includes(contender))
        return takes(contender.system, side.access, load) ? [{ contender, side }] : [];
      const rows = this.rows.filter((row) => row.load === load && row.access === side.access.name);
      const row = rows.find(({ isLarge = false }) => isLarge === (contender.system.title === LARGE_LOG));
      return row === undefined ? [] : [{ contender, side, row }];
    });
  }

  private async record({ contender, side }: Turn, load: LoadName, round: number): Promise<void> {
    await untilQuiet(this.terms.quietMsMax);
    const measured = await contender.turn(side, load, this.options.seconds, round);
    side.rounds[round] = { ...side.rounds[round], ...measured };
    this.say(`    round ${round + 1}, ${contender.system.title}, ${side.access.name}: ${shown(measured[load] ?? 0)}`);
  }

  /** An extra turn, so that the profiler does not slow the measured ones. */
  private async profile({ contender, side, row }: Turn): Promise<void> {
    const { profile: directory, seconds } = this.options;
    if (directory === null || row === undefined) return;
    const work = (): Promise<unknown> => contender.turn(side, row.load, seconds * PROFILE_TURNS, 0);
    await profiled({ directory, name: row.id }, contender.running?.nodes ?? [], work);
    this.say(`    profiles are in ${directory}/${row.id}`);
  }

  private soFar(): PeersRun {
    return {
      at: new Date().toISOString(),
      ...describeCommit(),
      isQuick: this.options.isQuick,
      machine: describeMachine(),
      load: [this.load, systemLoad()],
      secondsEach: this.options.seconds,
      syncMs: this.syncMs,
      streams: this.terms.streams,
      ...(this.options.syncDelayMs > 0 && { syncDelayMs: this.options.syncDelayMs }),
      systems: this.contenders.map(({ result }) => result),
    };
  }
}

/** Whether a peer is measured under this load. */
function takes({ title }: System, { operations = [] }: Access, load: LoadName): boolean {
  const { operation } = LOADS[load];
  if (operation !== 'append') return operations.includes(operation);
  return title === BASELINE || APPEND_LOADS.some((name) => name === load);
}

function warmUpKindOf(load: LoadName): 'one' | 'many' | 'bulk' {
  if (load === 'bulk' || load === 'readLong' || load === 'readManyLong') return 'bulk';
  return LOADS[load].clients === 1 || 'perSecond' in LOADS[load] ? 'one' : 'many';
}

/**
 * Brings a system's files into the page cache. A virtual machine may evict what was idle while the other
 * systems were filled, and a read would then measure the disk for the system that was filled first.
 */
async function cacheFilesIn(directory: string): Promise<void> {
  for (const entry of readdirSync(directory, { recursive: true, withFileTypes: true })) {
    if (!entry.isFile()) continue;
    const file = createReadStream(join(entry.parentPath, entry.name), { highWaterMark: 2 ** 20 });
    // The system may delete a file meanwhile.
    await finished(file.resume()).catch(nullIfMissing);
  }
}
