/**
 * Plays one outage on a new log, under 20 appends a second through the shipped client:
 *
 *     healthy ──fault──▶ appends succeed, the host is still down ──heal──▶ healthy, appends succeed
 *
 * It rejects if a phase is not reached. Tests judge what it returns, and the benchmark reads the times.
 */
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Entry, Receipt, RlogClient } from '#client/index';
import type { Brokers } from './brokers';
import type { Fault } from './faults';
import type { Host } from './network';
import type { LogLine, Nodes } from './nodes';
import { longestGap, SteadyLoad } from './steady-load';

const APPENDS_PER_SECOND = 20;
const APPENDS_BEFORE = 20;
const APPENDS_AFTER = 60;
/** 15 s: the brokers give up a silent peer after 8 to 10 s, and then retry it every 7 s. */
const APPENDS_WHILE_DOWN = 300;
/** Each read holds a connection. Without a limit, a slow machine runs out of file descriptors. */
const READS_PENDING_MAX = 250;
/** Longer times without an ack are noted beside the nodes' logs. */
const PAUSE_MS_MIN = 400;

export interface Outage {
  readonly fault: Fault;
  readonly host: Host;
  /** Where the master is when the fault begins. */
  readonly master: Host;
  /** Linearizable reads beside the appends. Default: none. */
  readonly readsPerSecond?: number;
  readonly appendsWhileDown?: number;
}

export interface OutageResult {
  /** The longest time without an ack. */
  readonly gapMs: { readonly down: number; readonly back: number };
  readonly acked: readonly Pick<Receipt, 'id' | 'seq'>[];
  readonly entriesByHost: readonly (readonly Entry[])[];
  readonly reads: { readonly answered: number; readonly errors: readonly string[] };
  readonly elections: readonly LogLine[];
  readonly duplicateIds: readonly LogLine[];
}

/** Starts the nodes, and leaves them running. */
export async function playOutage(nodes: Nodes, brokers: Brokers, outage: Outage): Promise<OutageResult> {
  const { fault, host, master, readsPerSecond = 0, appendsWhileDown = APPENDS_WHILE_DOWN } = outage;
  await Promise.all([brokers.moveMetadataLeader(host), nodes.startAll(master)]);
  const [writer, reader] = [nodes.client(), nodes.client()];
  const appends = new SteadyLoad(APPENDS_PER_SECOND, (number) => writer.append(`entry ${number}`));
  await appends.untilSucceeded(APPENDS_BEFORE, 'appends succeed before the fault');
  const reads = new SteadyLoad(readsPerSecond, () => readLinearizably(reader), READS_PENDING_MAX);
  await appends.untilSucceeded(APPENDS_BEFORE, 'appends succeed before the fault');
  if ((await nodes.untilHealthy()) !== master) throw new Error(`the master left ${master} before the fault`);

  const faultAt = mark(nodes, 'fault');
  const heal = await fault({ host, nodes, brokers });
  await appends.untilSucceeded(appendsWhileDown, `appends succeed while ${host} is down`);

  const healAt = mark(nodes, 'heal');
  await heal();
  await nodes.untilHealthy();
  await appends.untilSucceeded(APPENDS_AFTER, `appends succeed after the return of ${host}`);

  const endAt = mark(nodes, 'end');
  await Promise.all([appends.stop(), reads.stop()]);
  markPauses(nodes, appends.succeededAt);
  const gapBetween = (from: number, to: number) => Math.round(longestGap(appends.succeededAt, { from, to }));
  return {
    gapMs: { down: gapBetween(faultAt, healAt), back: gapBetween(healAt, endAt) },
    acked: appends.results.map(({ id, seq }) => ({ id, seq })),
    entriesByHost: await nodes.entriesByHost(),
    reads: { answered: reads.results.length, errors: reads.errors },
    elections: nodes.logged('leader.elected'),
    duplicateIds: nodes.logged('node.duplicate-id'),
  };
}

async function readLinearizably(client: RlogClient): Promise<void> {
  for await (const _ of client.read({ linearizable: true, limit: 1 }));
}

/** Notes the start of a phase, and returns its time. */
function mark(nodes: Nodes, event: string): number {
  const now = performance.now();
  note(nodes, now, { event });
  return now;
}

function markPauses(nodes: Nodes, ackedAt: readonly number[]): void {
  for (const [at, time] of ackedAt.entries()) {
    const elapsedMs = Math.round((ackedAt[at + 1] ?? time) - time);
    if (elapsedMs >= PAUSE_MS_MIN) note(nodes, time, { event: 'pause', elapsedMs });
  }
}

function note(nodes: Nodes, at: number, fields: object): void {
  const line = JSON.stringify({ time: new Date(performance.timeOrigin + at), ...fields });
  appendFileSync(join(nodes.logsFolder, 'phases.log'), `${line}\n`);
}
