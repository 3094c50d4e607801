/**
 * Defines the steps of the demo that need a cluster. Each step begins with an empty log, so MsgN gets the seq
 * N.
 */
import type { LaunchOptions } from '#testing/launch-log';
import type { Lists } from './screen';
import { check, NODES, type Stage } from './stage';

/** The requirement of the exercise that a step demonstrates. */
export interface Requirement {
  /** The name that selects the step on the command line. */
  readonly id: string;
  readonly title: string;
  /** The iteration of the exercise that introduces the requirement (see docs/tutorial.md). */
  readonly iteration: number;
  /** The text of the requirement, which is printed before the step runs. */
  readonly asks: string;
}

export interface Step extends Requirement, Pick<LaunchOptions, 'env' | 'absent'> {
  /** Runs the step, and rejects if the cluster does not meet the requirement. */
  play(stage: Stage): Promise<void>;
}

const [MASTER, S1, S2] = NODES;

/** Returns the first `count` messages: Msg1, Msg2 and so on. */
const upTo = (count: number): string[] => Array.from({ length: count }, (_, at) => `Msg${at + 1}`);
const everywhere = (count: number): Lists => Object.fromEntries(NODES.map((name) => [name, upTo(count)]));

async function blocking(stage: Stage): Promise<void> {
  const delayMs = 2_000;
  await stage.inject(S2, { delayMs });
  await stage.expectAcks(stage.post({ message: 'Msg1' }), NODES, delayMs);
  await stage.expectLists(everywhere(1));
  await stage.expectLogs(
    [MASTER, 'replication.appended', { seq: 1 }],
    [MASTER, 'replication.published', { seq: 1 }],
    [S1, 'replication.stored', { seq: 1 }],
    [MASTER, 'replication.acknowledged', { seq: 1, peer: S1 }],
    [S2, 'replication.received', { seq: 1 }],
    [S2, 'replication.delay-injected', { seq: 1 }],
    [S2, 'replication.stored', { seq: 1 }],
    [MASTER, 'replication.acknowledged', { seq: 1, peer: S2 }],
    [MASTER, 'replication.answered', { seq: 1, w: 3 }],
  );
}

async function writeConcern(stage: Stage): Promise<void> {
  await stage.inject(S1, { delayMs: 1_000 });
  await stage.inject(S2, { delayMs: 4_000 });
  await stage.expectAcks(stage.post({ message: 'Msg1', w: 1 }), [MASTER]);
  await stage.expectLists({ [MASTER]: upTo(1), [S2]: [] });
  await stage.expectAcks(stage.post({ message: 'Msg2', w: 2 }), [MASTER, S1], 1_000);
  await stage.expectLists({ [MASTER]: upTo(2), [S1]: upTo(2), [S2]: [] });
  await stage.expectAcks(stage.post({ message: 'Msg3', w: 3 }), NODES, 4_000);
  await stage.expectLists(everywhere(3));
  await stage.expectLogs(
    [MASTER, 'replication.answered', { seq: 1, w: 1 }],
    [MASTER, 'replication.acknowledged', { seq: 2, peer: S1 }],
    [MASTER, 'replication.answered', { seq: 2, w: 2 }],
    [MASTER, 'replication.acknowledged', { seq: 3, peer: S2 }],
    [MASTER, 'replication.answered', { seq: 3, w: 3 }],
  );
}

async function retry(stage: Stage): Promise<void> {
  const request = { message: 'Msg1', id: 'first', w: 2 };
  // secondary-1 fails after it has stored each batch and before it acks, so the broker delivers the batch
  // again.
  await stage.inject(S1, { failRate: 1 });
  // `expectAcks` checks for at least these nodes, so the second ack may come from either secondary.
  await stage.expectAcks(stage.post(request), [MASTER]);
  await stage.awaitLogs([S1, 'replication.redelivered', { seq: 1 }], [S1, 'replication.duplicate', { seq: 1 }]);
  await stage.inject(S1, { failRate: 0 });
  await stage.awaitLists(everywhere(1));
  stage.note('The client retries with the same id.');
  const { status } = await stage.post(request);
  await stage.expectLists(everywhere(1));
  check(status === 200, `the retry was answered with ${status}, not 200`);
  await stage.expectLogs(
    [S1, 'replication.received', { seq: 1 }],
    [S1, 'replication.stored', { seq: 1 }],
    [S1, 'replication.failure-injected', { seq: 1 }],
    [S1, 'replication.redelivered', { seq: 1 }],
    [S1, 'replication.duplicate', { seq: 1 }],
    [MASTER, 'replication.acknowledged', { seq: 1, peer: S1 }],
  );
}

async function order(stage: Stage): Promise<void> {
  for (const message of upTo(2)) await stage.expectAcks(stage.post({ message, w: 3 }), NODES);
  stage.note('secondary-2 loses Msg3, and receives Msg4.');
  await stage.inject(S2, { dropRate: 1 });
  await stage.expectAcks(stage.post({ message: 'Msg3', w: 2 }), [MASTER, S1]);
  await stage.awaitLogs([S2, 'replication.loss-injected', { seq: 3 }]);
  await stage.inject(S2, { dropRate: 0 });
  await stage.expectAcks(stage.post({ message: 'Msg4', w: 2 }), [MASTER, S1]);
  await stage.awaitBuffered(S2, 1);
  await stage.expectLists({ ...everywhere(4), [S2]: upTo(2) });
  stage.note('5 s later (GAP_TIMEOUT_MS, by default 200 ms) it has fetched Msg3.');
  await stage.awaitLists(everywhere(4));
  await stage.expectLists(everywhere(4));
  await stage.expectLogs(
    [S2, 'replication.loss-injected', { seq: 3 }],
    [S2, 'replication.received', { seq: 4 }],
    [S2, 'replication.gap', { seq: 3 }],
    [S2, 'replication.received', { seq: 3, fetched: true }],
    [S2, 'replication.stored', { seq: 4 }],
  );
}

async function selfCheck(stage: Stage): Promise<void> {
  stage.note('Only the master and secondary-1 are running.');
  await stage.expectAcks(stage.post({ message: 'Msg1', w: 1 }), [MASTER]);
  await stage.expectAcks(stage.post({ message: 'Msg2', w: 2 }), [MASTER, S1]);
  let isWaiting = true;
  const isBackground = true;
  const third = stage.post({ message: 'Msg3', w: 3 }, isBackground);
  const noteEnd = (): void => {
    isWaiting = false;
  };
  third.then(noteEnd, noteEnd);
  await stage.awaitLists({ [S1]: upTo(3) });
  await stage.expectAcks(stage.post({ message: 'Msg4', w: 1 }), [MASTER]);
  await stage.awaitLists({ [S1]: upTo(4) });
  await stage.expectLists({ ...everywhere(4), [S2]: null });
  check(isWaiting, 'Msg3 was answered while secondary-2 was down');
  stage.note('Msg3 is still waiting.');
  await stage.control('start', S2);
  await stage.expectAcks(third, NODES);
  await stage.awaitLists(everywhere(4));
  await stage.expectLists(everywhere(4));
  await stage.expectLogs(
    [MASTER, 'replication.appended', { seq: 3 }],
    [MASTER, 'replication.answered', { seq: 4 }],
    [MASTER, 'member.healthy', { peer: S2 }],
    [S2, 'replication.stored', { seq: 3 }],
    [MASTER, 'replication.acknowledged', { seq: 3, peer: S2 }],
    [MASTER, 'replication.answered', { seq: 3 }],
  );
}

async function heartbeats(stage: Stage): Promise<void> {
  await stage.awaitHealth('ok', ['Healthy', 'Healthy']);
  await stage.control('pause', S1);
  stage.note('After 1.5 s without a heartbeat:');
  await stage.awaitHealth('degraded', ['Suspected', 'Healthy']);
  stage.note('After 3 s:');
  await stage.awaitHealth('degraded', ['Unhealthy', 'Healthy']);
  await stage.control('resume', S1);
  await stage.awaitHealth('ok', ['Healthy', 'Healthy']);
  await stage.expectLogs(
    [MASTER, 'member.suspected', { peer: S1 }],
    [MASTER, 'member.unhealthy', { peer: S1 }],
    [MASTER, 'member.healthy', { peer: S1 }],
  );
}

async function quorum(stage: Stage): Promise<void> {
  await stage.expectAcks(stage.post({ message: 'Msg1', w: 3 }), NODES);
  await stage.control('stop', S1);
  await stage.control('stop', S2);
  await stage.awaitLogs([MASTER, 'member.unhealthy', { peer: S1 }], [MASTER, 'member.unhealthy', { peer: S2 }]);
  const { status, body } = await stage.post({ message: 'Refused', w: 1 });
  check(
    status === 503 && body.type === '/problems/no-quorum',
    `without a quorum, the append was answered with ${status}`,
  );
  await stage.awaitHealth('read-only', ['Unhealthy', 'Unhealthy']);
  await stage.expectLists({ [MASTER]: upTo(1) });
  await stage.control('start', S1);
  await stage.awaitHealth('degraded', ['Healthy', 'Unhealthy']);
  await stage.expectAcks(stage.post({ message: 'Msg2', w: 2 }), [MASTER, S1]);
  await stage.expectLists({ [MASTER]: upTo(2), [S1]: upTo(2) });
  await stage.expectLogs(
    [MASTER, 'appends.refused'],
    [MASTER, 'replication.answered', { outcome: 'no-quorum' }],
    [MASTER, 'appends.accepted'],
    [MASTER, 'replication.answered', { seq: 2 }],
  );
}

export const STEPS: readonly Step[] = [
  {
    id: 'blocking',
    title: 'Blocking replication',
    iteration: 1,
    asks: 'A POST returns only after every secondary has acknowledged it, and GET lists the same messages on each node.',
    play: blocking,
  },
  {
    id: 'write-concern',
    title: 'Write concern',
    iteration: 2,
    asks: 'A POST waits for w nodes. The lists differ for a while, and then they are the same.',
    play: writeConcern,
  },
  {
    id: 'retry',
    title: 'Retry and deduplication',
    iteration: 3,
    asks: 'A secondary fails after it has stored an entry. The broker and the client send it again, and it is listed once.',
    play: retry,
  },
  {
    id: 'order',
    title: 'Total order',
    iteration: 3,
    asks: 'A secondary that has received entries 1, 2 and 4 lists only 1 and 2, until 3 arrives.',
    env: { GAP_TIMEOUT_MS: '5s' },
    play: order,
  },
  {
    id: 'self-check',
    title: 'Self-check',
    iteration: 3,
    asks: 'With secondary-2 down, an append with w=3 waits and blocks no other. Once started, secondary-2 receives everything.',
    absent: [S2],
    play: selfCheck,
  },
  {
    id: 'heartbeats',
    title: 'Heartbeats',
    iteration: 3,
    asks: 'The master shows a silent secondary as Healthy, then Suspected, then Unhealthy.',
    play: heartbeats,
  },
  {
    id: 'quorum',
    title: 'Quorum',
    iteration: 3,
    asks: 'Without a majority the master is read-only, and says so. It accepts appends again when a secondary returns.',
    play: quorum,
  },
];
