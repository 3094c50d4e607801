/** Builds the `LabStatus` that the worker sends to the lab's controls. */
import { count } from '#console/page/format';
import { LOAD_SEQ_MAX } from '../cluster/appends';
import type { Forcing } from '../cluster/forcing';
import { LabCluster } from '../cluster/lab-cluster';
import { foremostMaster } from '../cluster/leader';
import { RULES, type RuleId } from '../cluster/rules';
import { SeedRun } from '../cluster/seed-run';
import type { Stage } from '../cluster/stage';
import type { ScenePlay } from '../scenes/scene';
import { writeAddress } from './address';
import type { ForceStatus, LabStatus, NodeStatus, RuleStatus, SceneStatus } from './calls';
import type { Session } from './session';

/** The number of lines of a run's raw trace that are shown while the run is paused. */
const STEPS_SHOWN = 12;

export function labStatus(session: Session, stepsPerSecond: number): LabStatus {
  const { stage, scene, nowMs, furthestMs, isPlaying, isSeeking, speed } = session;
  const { broker, trace } = stage.world;
  const cluster = stage instanceof LabCluster ? stage : null;
  const run = stage instanceof SeedRun ? stage : null;
  const isStill = !isPlaying && !isSeeking;
  return {
    openings: session.openings,
    nowMs,
    exactMs: session.exactMs,
    isSlowMotion: session.isSlowMotion,
    furthestMs,
    isPlaying,
    isSeeking,
    speed,
    stepsPerSecond: isStill ? 0 : stepsPerSecond,
    setup: cluster?.setup ?? null,
    run: run?.profile ?? null,
    hash: run?.hash ?? null,
    isOver: stage.isOver || session.isAtLimit,
    limit: limitOf(session, cluster),
    failure: stage.failure,
    whyPartlyChecked: cluster?.ledger.why ?? null,
    force: cluster === null ? null : forceStatus(cluster.forcing),
    scene: scene === null ? null : sceneStatus(scene, writeAddress(session.link), cluster?.setup.without !== undefined),
    isUntouched: session.isUntouched,
    broker: { isUp: broker.isUp, isBlocked: broker.isBlocked },
    nodes: stage.nodes.map((id) => nodeStatus(id, stage)),
    load: cluster?.appends.perSecond ?? 0,
    clients: cluster?.appends.clients ?? [],
    inFlight: stage.traffic.inFlight,
    journal: [...stage.journal.lines],
    recent: isStill && run !== null ? trace.lines().slice(-STEPS_SHOWN) : [],
  };
}

function limitOf({ isAtLimit }: Session, cluster: LabCluster | null): string | null {
  if (isAtLimit) return 'Time has stopped, because the lab simulates one hour at most.';
  if (cluster === null || cluster.appends.perSecond === 0) return null;
  const isFull = (foremostMaster(cluster.world)?.machine.view.head ?? 0) >= LOAD_SEQ_MAX;
  return isFull ? `The load has stopped, because it appends ${count(LOAD_SEQ_MAX)} entries at most.` : null;
}

function forceStatus({ isNeeded, isAsking, refusal }: Forcing): ForceStatus | null {
  return isNeeded ? { isAsking, refusal } : null;
}

function sceneStatus({ scene, at, step, isMet, isStuck }: ScenePlay, address: string, isRemoved: boolean): SceneStatus {
  const { id, title, steps } = scene;
  const rule = scene.rule === undefined ? null : ruleStatus(scene.rule, isRemoved);
  return { id, title, address, at, count: steps.length, caption: step.caption, isMet, isStuck, rule };
}

function ruleStatus(id: RuleId, isRemoved: boolean): RuleStatus {
  const { name, statement, removal } = RULES[id];
  return { id, name, statement, removal, isRemoved };
}

function nodeStatus(id: string, { world }: Stage): NodeStatus {
  const process = world.processes.get(id);
  const disk = world.disks.get(id);
  return {
    id,
    isUp: process !== undefined,
    isCut: world.isBarred(id),
    isFrozen: process?.isFrozen ?? false,
    isDiskFull: disk?.full ?? false,
    diskDelayMs: disk?.extraMs ?? 0,
  };
}
