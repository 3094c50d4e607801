/** Planted bugs in the rules by which a log gives up its beginning. */

import type { MasterEffect, MasterEvent } from '#master/core/events';
import { Leadership } from '#master/core/leadership/leadership';
import { MasterMachine } from '#master/core/master';
import { MemberTable } from '#master/core/members/member-table';
import { Membership } from '#master/core/members/membership';
import type { MasterStart } from '#master/core/settings';
import { VoterClocks } from '#master/retention/voter-clocks';
import { ReplicaLog } from '#protocol/log/replica-log';
import { type Cores, REAL_CORES } from '#simulator/model/world';
import { replace } from '#simulator/planting';
import type { PlantedBug } from './planted-bug';

/** The ids of entries go with the entries. */
class ForgetsIds extends MasterMachine {
  constructor(settings: ConstructorParameters<typeof MasterMachine>[0], start: MasterStart) {
    super(settings, { ...start, seqOfId: (id) => this.keptOnly(start.seqOfId(id)) });
  }

  private keptOnly(seq: ReturnType<MasterStart['seqOfId']>): ReturnType<MasterStart['seqOfId']> {
    return typeof seq === 'number' && seq < this.view.first ? null : seq;
  }
}

/** Everything that was asked for is taken for committed. */
class TrimsAhead extends MasterMachine {
  override step(now: number, event: MasterEvent): MasterEffect[] {
    if (event.type !== 'trim') return super.step(now, event);
    const { log } = this.state;
    Object.defineProperty(log, 'commitSeq', { value: Number.POSITIVE_INFINITY, configurable: true });
    try {
      return super.step(now, event);
    } finally {
      Reflect.deleteProperty(log, 'commitSeq');
    }
  }
}

/** Masters that take other events than they are given. */
function mastersThat(change: (event: MasterEvent, master: MasterMachine, now: number) => MasterEvent[]): Cores {
  class Changed extends MasterMachine {
    override step(now: number, event: MasterEvent): MasterEffect[] {
      return change(event, this, now).flatMap((each) => super.step(now, each));
    }
  }
  return { ...REAL_CORES, master: (settings, start) => new Changed(settings, start) };
}

const trimsUnasked = mastersThat((event, { view }, now) => {
  const isDue = event.type === 'tick' && now % 5_000 < 150;
  return isDue ? [event, { type: 'trim', request: 0, before: view.commit + 1, isUnrecorded: true }] : [event];
});

const trimsYoungEntries = mastersThat((event, { view }) => [
  event.type === 'trim' && event.isUnrecorded ? { ...event, before: view.commit + 1 } : event,
]);

const trimsOneMore = mastersThat((event, { view }) => [
  event.type === 'trim' && !event.isUnrecorded && event.before <= view.commit
    ? { ...event, before: event.before + 1 }
    : event,
]);

/** A master moves the trim point to its head instead of the requested seq. */
class PointPassesCommit extends MasterMachine {
  constructor(...args: ConstructorParameters<typeof MasterMachine>) {
    super(...args);
    const { hardState } = this.state;
    const learnTrim = hardState.learnTrim.bind(hardState);
    hardState.learnTrim = ({ first = 1, ...rest }, step) => {
      const { commit, head, leadership } = this.view;
      learnTrim({ ...rest, first: leadership !== null && first > commit ? head + 1 : first }, step);
    };
  }
}

/** The clock of one voter tells the time. */
function trustsOneClock(): () => void {
  const { time } = VoterClocks.prototype;
  return replace(VoterClocks.prototype, 'time', {
    value(voters: Parameters<typeof time>[0], now: number) {
      return time.call(this, voters.slice(0, 1), now);
    },
  });
}

/** A trim gives up the ids of all that it trims. */
function forgetsAtOnce(): () => void {
  const { trim } = Leadership.prototype;
  return replace(Leadership.prototype, 'trim', {
    value(...[bounds, out]: Parameters<typeof trim>) {
      trim.call(this, { ...bounds, idsFrom: bounds.first }, out);
    },
  });
}

export const PLANTED_TRIM_BUGS: readonly PlantedBug[] = [
  {
    name: 'the ids of trimmed entries are forgotten',
    seeds: 60,
    cores: { ...REAL_CORES, master: (settings, start) => new ForgetsIds(settings, start) },
  },
  {
    name: 'entries are trimmed that are not committed',
    seeds: 400,
    cores: { ...REAL_CORES, master: (settings, start) => new TrimsAhead(settings, start) },
  },
  {
    name: 'a trim counts before the disk says that it is committed',
    seeds: 60,
    plant: () =>
      replace(ReplicaLog.prototype, 'firstSeq', {
        get() {
          return this.outline.firstSeqAt(this.commitIndex);
        },
      }),
  },
  {
    name: 'ids are forgotten with their entries, whatever ID_RETENTION says',
    seeds: 60,
    plant: forgetsAtOnce,
  },
  {
    name: 'full disks wait for a trim record that they have no room for',
    seeds: 400,
    rule: 'L4',
    plant: () => replace(ReplicaLog.prototype, 'followTrimPoint', { value: () => undefined }),
  },
  {
    name: 'a master that ignores full disks',
    seeds: 60,
    rule: 'L4',
    plant: () => replace(Membership.prototype, 'lacksSpace', { get: () => false }),
  },
  {
    name: 'a purge that is confirmed without the members',
    seeds: 100,
    plant: () => replace(MemberTable.prototype, 'purgedSeqOf', { value: () => Number.POSITIVE_INFINITY }),
  },
  {
    name: 'one clock trims',
    seeds: 60,
    plant: trustsOneClock,
  },
  {
    name: 'a node with a hole before the first record that is kept asks for no snapshot',
    seeds: 200,
    plant: () => replace(ReplicaLog.prototype, 'takeSnapshot', { value: () => undefined }),
  },
  { name: 'every 5 s the master trims all committed entries', seeds: 5, rule: 'S2', cores: trimsUnasked },
  { name: 'retention trims young entries', seeds: 30, rule: 'S2', cores: trimsYoungEntries },
  { name: "an operator's trim takes one entry more", seeds: 30, rule: 'S2', cores: trimsOneMore },
  {
    name: 'the trim point passes the commit index',
    seeds: 100,
    rule: 'S2',
    cores: { ...REAL_CORES, master: (settings, start) => new PointPassesCommit(settings, start) },
  },
];
