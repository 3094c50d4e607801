/** Makes what an address names: a cluster with acts or a scene ahead of it, or a run. */
import type { AppendOutcome } from '#console/model/source';
import type { Course } from '#simulator/playback';
import type { TimedAct } from '../cluster/acts';
import { LabCluster } from '../cluster/lab-cluster';
import { SeedRun } from '../cluster/seed-run';
import type { Stage } from '../cluster/stage';
import { SCENES } from '../scenes/all';
import { ScenePlay } from '../scenes/scene';
import { type Address, AddressError } from './address';

export interface Opened {
  readonly stage: Stage;
  /** Null: the stage is a run, on which nobody can act. */
  readonly cluster: LabCluster | null;
  /** Null: there is none, or the user has acted and left it. */
  scene: ScenePlay | null;
}

/**
 * Time is at its beginning there, whatever the address says.
 * @param onOutcome receives the id and the outcome of each of the user's appends
 * Throws an `AddressError` for an unknown scene, step or rule.
 */
export function openStage(address: Address, onOutcome: (id: string, outcome: AppendOutcome) => void): Opened {
  switch (address.what) {
    case 'run':
      return { stage: new SeedRun(address.wish), cluster: null, scene: null };
    case 'play': {
      const cluster = new LabCluster(address.setup, onOutcome);
      cluster.follow(replay(cluster, address.acts));
      return { stage: cluster, cluster, scene: null };
    }
    case 'scene': {
      const scene = SCENES.find(({ id }) => id === address.id);
      if (scene === undefined) throw new AddressError(`The lab has no scene ${address.id}.`);
      if (address.step >= scene.steps.length)
        throw new AddressError(`The scene ${scene.id} has ${scene.steps.length} steps.`);
      const { without } = address;
      if (without !== undefined && without !== scene.rule)
        throw new AddressError(`The scene ${scene.id} cannot be played without the rule ${without}.`);
      const cluster = new LabCluster({ ...scene.setup, without }, onOutcome);
      const play = new ScenePlay(scene, cluster);
      cluster.follow(play.course());
      return { stage: cluster, cluster, scene: play };
    }
  }
}

function* replay(cluster: LabCluster, acts: readonly TimedAct[]): Course {
  for (const { atMs, act } of acts) {
    yield atMs;
    cluster.perform(act);
  }
  yield Number.POSITIVE_INFINITY;
}
