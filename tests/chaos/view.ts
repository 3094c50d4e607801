/**
 * What the troublemakers of a chaos run see of the cluster: who leads, who has a vote, and whether something
 * has come to pass.
 */
import { setTimeout as pause } from 'node:timers/promises';
import type { SeededRandom } from '#simulator/seeded-random';
import type { ChaosCluster } from './chaos-cluster';
import type { Observer } from './observer';

/** What a fault is made with. */
export interface ChaosParts {
  readonly cluster: ChaosCluster;
  readonly observer: Observer;
  readonly random: SeededRandom;
  readonly clock: () => number;
  readonly say: (line: string) => void;
}

interface MemberShown {
  readonly id: string;
  readonly voter: boolean;
  readonly acked: number;
}

const EFFECT_MS = 8_000;
const ALL_VOTE_MS = 30_000;
const ANSWER_MS = 1_500;
const LEADER_STATUSES = ['ok', 'degraded', 'read-only'];

export class ChaosView {
  constructor(private readonly parts: Pick<ChaosParts, 'cluster' | 'observer'>) {}

  /** The leader, as last seen. */
  holder(): string {
    const { observer, cluster } = this.parts;
    const { masters } = cluster.cast;
    const isLeader = (node: string): boolean => {
      const look = observer.latest(node);
      return look?.role === 'master' && LEADER_STATUSES.includes(look.status);
    };
    return masters.find(isLeader) ?? masters[0] ?? '';
  }

  /** Who follows, as last seen, up or not. */
  followers(): readonly string[] {
    const holder = this.holder();
    return this.parts.cluster.cast.secondaries.filter((node) => node !== holder);
  }

  /** Null: no answer. */
  async health(node: string): Promise<Record<string, unknown> | null> {
    const answer = await this.parts.cluster.ask(node, { path: '/health', withinMs: ANSWER_MS }).catch(() => null);
    return answer?.status === 200 ? answer.json() : null;
  }

  /** Returns the members as the leader reports them, or null if the request fails. */
  async members(): Promise<readonly MemberShown[] | null> {
    const { cluster } = this.parts;
    const answer = await cluster.ask(this.holder(), { path: '/members', withinMs: ANSWER_MS }).catch(() => null);
    return answer?.status === 200 ? (JSON.parse(answer.text) as MemberShown[]) : null;
  }

  /** Is everybody up, and a voter? */
  async allVote(): Promise<boolean> {
    if ((await this.health(this.holder()))?.status !== 'ok') return false;
    const members = await this.members();
    return members?.length === this.parts.cluster.cast.count - 1 && members.every(({ voter }) => voter);
  }

  untilAllVote(): Promise<boolean> {
    return this.seen(() => this.allVote(), ALL_VOTE_MS);
  }

  newStores(): number {
    const { cluster } = this.parts;
    return cluster.cast.masters.reduce(
      (sum, node) => sum + cluster.everLogged(node, 'member.joined-with-new-store'),
      0,
    );
  }

  /** Looks until it is so, or time is up. */
  async seen(condition: () => boolean | Promise<boolean>, withinMs = EFFECT_MS): Promise<boolean> {
    const deadline = performance.now() + withinMs;
    while (!(await condition())) {
      if (performance.now() >= deadline) return false;
      await pause(50);
    }
    return true;
  }
}
