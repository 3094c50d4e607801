/**
 * Checks that a cluster reports ready only when all of its nodes can vote (rule `ready` in README.md). While
 * a master and all its members report ready in one epoch, each of their stores must have been a voter in a
 * configuration that the master has committed.
 *
 * There is one exception. A learner reports ready while the master's announcements name it, and the first
 * announcement without it may still be in flight. So the check passes if one of the stores without a vote is
 * a former learner.
 */
import type { MasterEffect } from '#master/core/events';
import type { Voter } from '#protocol/record';
import { includesVoter } from '#protocol/voters';
import type { MasterProcess } from '../model/master-process';
import type { World } from '../model/world';
import { Violation } from './violation';

export class ReadinessChecker {
  /** Stores that any master has named as learners. */
  private readonly everLearners = new Set<string>();

  constructor(private readonly world: World) {}

  /**
   * Checks the rule after each step in which the master announces, with the learners of the step's last
   * announcement. Throws a `Violation` if the rule is broken.
   */
  stepped(master: MasterProcess, effects: readonly MasterEffect[]): void {
    let learners: readonly Voter[] | null = null;
    for (const effect of effects) {
      if (effect.do !== 'broadcast' || effect.message.type !== 'announce') continue;
      learners = effect.message.learners ?? [];
      for (const { store } of learners) this.everLearners.add(store);
    }
    if (learners !== null && this.areAllReady(master)) this.checkVoters(master, learners);
  }

  private areAllReady({ machine: { view } }: MasterProcess): boolean {
    const { world } = this;
    const isReady = (node: string): boolean => {
      const secondary = world.secondaryOf(node)?.machine;
      const isFollowing = secondary?.epoch === view.epoch.epoch && secondary.identity === view.identity;
      return isFollowing && secondary.ready && view.member(world.now, node).status === 'Healthy';
    };
    return view.members.every(isReady) && view.whyNotReady(world.now) === null;
  }

  private checkVoters({ node: master, machine: { view } }: MasterProcess, learners: readonly Voter[]): void {
    const { controls } = view.outline.factsUpTo(view.commitIndex);
    const voters = controls.flatMap(({ control }) => (control.control === 'members' ? control.voters : []));
    const stores = [master, ...view.members].map((node) => ({ node, store: this.world.diskOf(node).store }));
    const nonVoters = stores.filter((store) => !includesVoter(voters, store));
    const isRevoked = (each: Voter): boolean => this.everLearners.has(each.store) && !includesVoter(learners, each);
    if (nonVoters.length > 0 && !nonVoters.some(isRevoked))
      throw new Violation(
        'ready',
        `all nodes are ready, but ${nonVoters.map(({ node }) => node).join(', ')} cannot vote`,
      );
  }
}
