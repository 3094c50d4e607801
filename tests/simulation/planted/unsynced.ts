/** Bugs in the time between the write of a group, which publishes it, and the end of its sync. */
import type { MasterEffect, MasterEvent } from '#master/core/events';
import { Leadership } from '#master/core/leadership/leadership';
import { MasterMachine } from '#master/core/master';
import { MasterView } from '#master/core/view';
import { ReplicaLog } from '#protocol/log/replica-log';
import type { DiskModel } from '#simulator/model/disk';
import { type Cores, REAL_CORES } from '#simulator/model/world';
import { replace } from '#simulator/planting';
import type { PlantedBug } from './planted-bug';

type Step = (event: MasterEvent) => MasterEffect[];

function mastersThat(change: (event: MasterEvent, step: Step, view: MasterView) => MasterEffect[]): Cores {
  class Changed extends MasterMachine {
    override step(now: number, event: MasterEvent): MasterEffect[] {
      return change(event, (each) => super.step(now, each), this.view);
    }
  }
  return { ...REAL_CORES, master: (settings, start) => new Changed(settings, start) };
}

/** The batch bypasses the leader's own records of what is published, so that no assertion stops it. */
const publishesAtOnce = mastersThat((event, step, view) =>
  step(event).flatMap((effect): MasterEffect[] => {
    const [first] = effect.do === 'store' ? effect.records : [];
    if (effect.do !== 'store' || first === undefined || view.leadership === null) return [effect];
    const publish = { id: -first.index, records: effect.records };
    return [effect, { do: 'publish', publish, header: view.leadership.header(first.index - 1) }];
  }),
);

/** The members' acks of the group that is being synced look like progress of the disk. */
const takesAcksForSyncs = mastersThat((event, step, { leadership }) => {
  const isSyncing = leadership !== null && leadership.publishableIndex > leadership.durableIndex;
  return step(event.type === 'tick' && isSyncing ? { ...event, syncs: event.random } : event);
});

const goesOnAfterFailedSync = mastersThat((event, step) =>
  step(event.type === 'storeFailed' ? { ...event, fatal: false } : event),
);

/** After one catch-up has met a full disk, the node stores no fetched records again. */
function givesUpOnFullDisk(): Cores {
  const failed = new WeakSet<MasterView>();
  return mastersThat((event, step, view) => {
    if (event.type === 'storeFailed' && view.leadership === null) failed.add(view);
    return failed.has(view) && event.type === 'wire' && event.message.type === 'entries' ? [] : step(event);
  });
}

/** The group is still in the memory of the process when it counts as written. */
function losesWritesInKill(disk: DiskModel): void {
  const crash = disk.crash.bind(disk);
  disk.crash = () => {
    Object.assign(disk, { syncing: null });
    crash();
  };
}

function servesUnsynced(): () => void {
  const { answerFetch } = ReplicaLog.prototype;
  return replace(ReplicaLog.prototype, 'answerFetch', {
    value(...args: Parameters<ReplicaLog['answerFetch']>) {
      const answer = answerFetch.apply(this, args);
      return answer?.do === 'serve' && !args[0].probe ? { ...answer, lastIndex: this.outline.lastIndex } : answer;
    },
  });
}

/** The members' copies alone meet a write concern of `w=2`, because one of them stands in for the master. */
const answersOnAcks = mastersThat((event, step, view) => {
  const out = step(event);
  for (const { request, seq, w, acks } of view.leadership?.clients.longestWaiting(1) ?? []) {
    if (acks.length < w || seq <= view.head) continue;
    const answer = { outcome: 'acknowledged', repeated: false, first: seq, seq, w, acks } as const;
    view.leadership?.clients.forget(request);
    out.push({ do: 'answer', request, answer });
  }
  return out;
});

const unsynced = { seeds: 300, schedule: 'unsynced' } as const;

export const PLANTED_UNSYNCED_BUGS: readonly PlantedBug[] = [
  { name: 'publish before the write has succeeded', seeds: 200, rule: 'S1', cores: publishesAtOnce },
  {
    name: 'a sole voter that publishes before its sync',
    ...unsynced,
    rule: 'S10',
    plant: () =>
      replace(Leadership.prototype, 'mayPublishUnsynced', {
        value: (records) => records.every(({ control }) => control === null),
      }),
  },
  { name: "a receipt without the master's sync", ...unsynced, rule: 'S3', cores: answersOnAcks },
  { name: 'a fetch that reads unsynced records', ...unsynced, rule: 'S10', plant: servesUnsynced },
  {
    name: 'a reader that is ahead of the master is reset',
    ...unsynced,
    rule: 'S10',
    plant: () =>
      replace(MasterView.prototype, 'logHead', {
        get() {
          return this.phaseName === 'leader' ? this.head : null;
        },
      }),
  },
  {
    name: 'a kill that loses a published group',
    ...unsynced,
    rule: 'S4',
    cores: { ...REAL_CORES, disk: losesWritesInKill },
  },
  { name: 'acks that hide a stalled disk', seeds: 300, promotable: true, rule: 'L3', cores: takesAcksForSyncs },
  { name: 'a failed sync that counts as a full disk', ...unsynced, rule: 'invariant', cores: goesOnAfterFailedSync },
  { name: 'a master that never catches up after a full disk', ...unsynced, rule: 'L1', cores: givesUpOnFullDisk() },
];
