/** Plays every scene to its end, with and without its rule: each caption has to become true. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { LabCluster } from '#console/lab/cluster/lab-cluster';
import { RULE_IDS, RULES, type RuleId } from '#console/lab/cluster/rules';
import { AddressError, readAddress, writeAddress } from '#console/lab/play/address';
import { Session } from '#console/lab/play/session';
import { SCENES } from '#console/lab/scenes/all';
import { type Scene, ScenePlay, Seen } from '#console/lab/scenes/scene';
import { ROOT } from '#tools/build';

const WITH_RULE = SCENES.filter(({ rule }) => rule !== undefined);
const rows = (scenes: readonly Scene[]) => scenes.map((scene) => [scene.title, scene] as const);

function played(scene: Scene, without?: RuleId) {
  const cluster = new LabCluster({ ...scene.setup, without }, () => undefined);
  const play = new ScenePlay(scene, cluster);
  cluster.follow(play.course());
  while (!play.isOver && !cluster.isOver) cluster.runUntil(cluster.world.now + 100);
  const reached = play.isMet && cluster.failure === null ? 'the end' : `${play.step.caption} ${cluster.failure ?? ''}`;
  return { cluster, reached };
}

/** Judges the final logs without the scene's own checks. Each text of a scene is one append, and its id. */
function harmIn(cluster: LabCluster) {
  const seen = new Seen(cluster);
  const logs = cluster.nodes.map((node) => seen.messagesOf(node));
  const master = seen.messagesOf(seen.view.master);
  const acknowledged = [...cluster.appends.outcomes.keys()].filter((id) => seen.isAcknowledged(id));
  return {
    lost: acknowledged.filter((id) => !logs.flat().includes(id)),
    duplicated: acknowledged.filter((id) => logs.some((log) => log.indexOf(id) !== log.lastIndexOf(id))),
    skipped: master.filter((id) => logs.some((log) => !log.includes(id) && log.includes(master.at(-1)))),
  };
}

const drawnAsLost = ({ appends }: LabCluster) =>
  appends.clients.filter(({ state }) => state === 'lost').map(({ message }) => message);

const NO_HARM = { lost: [], duplicated: [], skipped: [] };
const HARM = {
  w: { lost: ['Msg4'] },
  retry: { duplicated: ['Msg1'] },
  gap: { skipped: ['Msg3'] },
  quorum: { lost: ['Msg2'] },
  'figure-8': { lost: ['Old'] },
};

// First, so that a rule that stayed removed would fail the plays below.
test.each(rows(WITH_RULE))('%s: without its rule, every caption comes true and the harm is done', (_, scene) => {
  const { cluster, reached } = played(scene, scene.rule);
  expect(reached).toBe('the end');
  expect(harmIn(cluster)).toEqual({ ...NO_HARM, ...HARM[scene.id] });
  expect(drawnAsLost(cluster)).toEqual(HARM[scene.id].lost ?? []);
});

test.each(rows(SCENES))('%s: every caption comes true', (_, scene) => {
  const { cluster, reached } = played(scene);
  expect(reached).toBe('the end');
  expect(harmIn(cluster)).toEqual(NO_HARM);
  expect(drawnAsLost(cluster)).toEqual([]);
});

test.each(rows(WITH_RULE))('%s: each version of the captions is false in the other cluster', (_, scene) => {
  const withRule = { ...scene, steps: scene.steps.map((step) => ({ ...step, without: undefined })) };
  const withoutRule = { ...scene, steps: scene.steps.map((step) => ({ ...step, ...step.without })) };
  expect(played(withRule, scene.rule).reached).not.toBe('the end');
  expect(played(withoutRule).reached).not.toBe('the end');
});

test('each rule has a scene, and a section in the code tour', () => {
  expect(WITH_RULE.map(({ id }) => id)).toEqual(Object.keys(HARM));
  expect(WITH_RULE.map(({ rule }) => rule)).toEqual(Object.keys(RULES));
  const sections = readFileSync(join(ROOT, 'docs/code-tour.md'), 'utf8').match(/(?<=^## ).*/gm);
  expect(sections.map((title) => title.toLowerCase().replaceAll(' ', '-'))).toEqual(expect.arrayContaining(RULE_IDS));
});

test('each scene link of the tutorial opens the scene of its section', () => {
  const sections = readFileSync(join(ROOT, 'docs/tutorial.md'), 'utf8').split(/^### /m);
  const links = sections.flatMap((section) => {
    const id = /\[scene\]\(\S+scene=([\w-]+)\)/.exec(section)?.[1];
    return id === undefined ? [] : [[section.split('\n')[0], SCENES.find((scene) => scene.id === id)?.title]];
  });
  expect(links).toHaveLength(7);
  for (const [section, scene] of links) expect(scene).toBe(section);
});

test('the rule stays removed, in the cluster and in its link, when the user leaves the scene', () => {
  const session = new Session(() => undefined);
  session.open(readAddress('?scene=quorum&step=4&without=quorum'));
  session.perform({ do: 'append', message: 'mine', id: 'mine', w: 1, timeoutMs: null, expectedSeq: null });
  const outcomes = new Map();
  const replay = new Session((id, outcome) => outcomes.set(id, outcome.status));
  replay.open(readAddress(writeAddress(session.link)));
  replay.seek(session.nowMs + 100);
  while (replay.isSeeking) replay.pass(0, () => true);
  expect(outcomes.get('mine')).toBe('acknowledged');
});

test('a link that removes the rule of another scene is refused', () => {
  const session = new Session(() => undefined);
  expect(() => session.open(readAddress('?scene=blocking&without=order'))).toThrow(AddressError);
});
