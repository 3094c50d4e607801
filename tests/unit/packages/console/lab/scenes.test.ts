/** Plays every scene to its end: each caption has to become true. */
import { LabCluster } from '#console/lab/cluster/lab-cluster';
import { SCENES } from '#console/lab/scenes/all';
import { ScenePlay } from '#console/lab/scenes/scene';

test.each(SCENES.map((scene) => [scene.title, scene] as const))('%s: every caption comes true', (_, scene) => {
  const cluster = new LabCluster(scene.setup, () => undefined);
  const play = new ScenePlay(scene, cluster);
  cluster.follow(play.course());
  while (!play.isOver && !cluster.isOver) cluster.runUntil(cluster.world.now + 100);

  const reached = play.isMet ? 'the end' : `${play.step.caption}\n${cluster.world}`;
  expect([reached, cluster.failure]).toEqual(['the end', null]);
});
