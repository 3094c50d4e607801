/**
 * Planted bugs at the borders of a log's life: bootstrap, identity, force, removal, and what a disk keeps
 * beside the log.
 */

import type { BootstrapSituation } from '#master/core/election/campaign';
import { Listening } from '#master/core/election/listening';
import type { MasterEffect, MasterEvent } from '#master/core/events';
import { Leadership } from '#master/core/leadership/leadership';
import { MasterMachine } from '#master/core/master';
import { MemberTable } from '#master/core/members/member-table';
import { Membership } from '#master/core/members/membership';
import { Candidate } from '#master/core/phases/candidate';
import { Ballot } from '#secondary/core/voting/ballot';
import { REAL_CORES } from '#simulator/model/world';
import { replace, secondariesThat } from '#simulator/planting';
import type { PlantedBug } from './planted-bug';

class LeadsAtOnce extends MasterMachine {
  override step(now: number, event: MasterEvent): MasterEffect[] {
    this.state.declaration.recordConfirmed();
    const out = super.step(now, event);
    this.state.declaration.recordConfirmed();
    return out;
  }
}

function bootstrapsOnAnyBroker(): () => void {
  const { bootstrapFacts } = Candidate.prototype;
  return replace(Candidate.prototype, 'bootstrapFacts', {
    value(now: number): BootstrapSituation {
      return { ...bootstrapFacts.call(this, now), freshBroker: true };
    },
  });
}

const votesBeforeHardState = secondariesThat((step, { ballot }) => (now, event) => {
  const out = step(now, event);
  if (event.type !== 'wire' || event.message.type !== 'claim' || event.replyTo === null) return out;
  if (out.some((effect) => effect.do === 'saveHardState')) ballot.sendVote(event.message, event.replyTo, out);
  return out;
});

/**
 * As before there was a commit index on disk: what is committed is not known after a start, and to be told to
 * truncate it is taken for impossible.
 */
const throwsBelowCommit = secondariesThat((step) => (now, event) => {
  const out = step(now, event);
  const refuses = out.some((effect) => effect.do === 'trace' && effect.event === 'log.master-lacks-committed');
  if (refuses) throw new Error('told to truncate what is committed');
  return out;
});

export const PLANTED_BORDER_BUGS: readonly PlantedBug[] = [
  {
    name: 'a birth on the word of m - 1 on any broker',
    seeds: 100,
    schedule: 'births',
    plant: bootstrapsOnAnyBroker,
  },
  {
    name: 'announces before the first list is durable',
    seeds: 200,
    schedule: 'births',
    cores: { ...REAL_CORES, master: (settings, start) => new LeadsAtOnce(settings, start) },
    plant: () => replace(Leadership.prototype, 'isConfigurationDurable', { get: () => true }),
  },
  {
    name: 'the former acks of a foreign node count on',
    seeds: 300,
    wild: true,
    plant: () => replace(MemberTable.prototype, 'recordForeign', { value: () => undefined }),
  },
  {
    name: 'identity ignored when following',
    seeds: 300,
    wild: true,
    plant: () => replace(Ballot.prototype, 'accepts', { value: () => true }),
  },
  {
    name: 'force without listening',
    seeds: 1_000,
    schedule: 'lost majority',
    promotable: false,
    plant: () => replace(Listening.prototype, 'isComplete', { value: () => true }),
  },
  {
    name: 'commit index not kept on disk',
    seeds: 200,
    schedule: 'lost majority',
    cores: {
      ...REAL_CORES,
      secondary: (settings, { hardState, ...start }) =>
        REAL_CORES.secondary(settings, { ...start, hardState: { ...hardState, commit: 0 } }),
    },
  },
  {
    name: 'a cut below commit that throws',
    seeds: 120,
    schedule: 'lost majority',
    cores: throwsBelowCommit,
  },
  {
    name: 'removed members come back',
    seeds: 30,
    schedule: 'list changes',
    plant: () => replace(Membership.prototype, 'removed', { get: () => [] }),
  },
  {
    name: 'a vote that does not wait for its promise',
    seeds: 60,
    promotable: true,
    schedule: 'split votes',
    cores: votesBeforeHardState,
  },
];
