/**
 * Builds the simulation that a link to the lab describes. The *address* is the parsed link (address.ts), and
 * the *stage* is the simulation to be played. A stage is a cluster that replays the link's acts, a cluster
 * that plays a scene, or a run of `npm run sim`.
 */
import type { Course } from '#simulator/playback';
import type { TimedAct } from '../cluster/acts';
import type { OutcomeListener } from '../cluster/appends';
import { LabCluster } from '../cluster/lab-cluster';
import { SeedRun } from '../cluster/seed-run';
import type { Stage } from '../cluster/stage';
import { SCENES } from '../scenes/all';
import { ScenePlay } from '../scenes/scene';
import { type Address, AddressError } from './address';

export interface Opened {
  readonly stage: Stage;
  /** The stage as a cluster on which the user can act, or null if the stage is a run. */
  readonly cluster: LabCluster | null;
  /** The scene being played, or null if there is none. An act of the user ends the scene. */
  scene: ScenePlay | null;
}

/**
 * Builds the stage at time 0, whichever time or step the address names. Throws an `AddressError` for an
 * unknown scene or step, or for a rule that the scene cannot remove.
 */
export function openStage(address: Address, onOutcome: OutcomeListener): Opened {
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

/**
 * Performs each act at its recorded time. Each `yield` waits until that simulated time. The last one waits
 * forever, because time would stand still once the generator ends.
 */
function* replay(cluster: LabCluster, acts: readonly TimedAct[]): Course {
  for (const { atMs, act } of acts) {
    yield atMs;
    cluster.perform(act);
  }
  yield Number.POSITIVE_INFINITY;
}
