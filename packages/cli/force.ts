/**
 * Forces a new configuration after the permanent loss of a majority of the voters.
 *
 *     get the plan ──▶ show and confirm it ──▶ order that plan ──▶ wait for a writable log
 *          ▲                                        │
 *          └──── not ready yet, or plan changed ────┘
 *
 * The order carries the id of the confirmed plan, and the master refuses it if the plan has changed.
 * Older nodes have no plan ids; their plan is compared here, immediately before each order.
 */
import type { Health } from '#client/answers';
import type { RlogClient } from '#client/client';
import { isRefusal, RefusedError, RlogError } from '#client/errors';
import { isRetriable, pause } from '#client/transport/retries';
import { keptEntries } from '#protocol/entry';

const HALFWAY = 'Nodes may have set entries aside already. The log then takes no appends until a force completes.';
const POLL_MS = 250;
/** Time that the running members get to follow the forced log. */
const FOLLOW_MS = 5_000;
/** Refusals that pass while the master prepares, or while promotable nodes take turns as candidate. */
const TRANSIENT = ['not-yet', 'plan-changed', 'no-master', 'shutting-down', 'not-ready'];
/** A promotable node that loses the race for the lock is a standby briefly. A real standby stays one. */
const SEARCH_MS_MIN = 3_000;

interface Order {
  /** The LOG_NAME that the master must have; null: any. */
  readonly log: string | null;
  /** Bootstrap an empty log instead of continuing one. */
  readonly isNew: boolean;
  /** Limit of each wait. Time at the prompt and a fetch that makes progress do not count. */
  readonly timeoutMs: number;
  /** For how long all nodes may be standbys or unreachable, unless the force is half done. */
  readonly retryMs?: number;
}

interface Operator {
  tell(text: string): void;
  /** Rejects unless the plan that was just shown is confirmed; null: every plan is (`--yes`). */
  readonly confirm: ((logName: string) => Promise<void>) | null;
}

interface Plan {
  readonly state: 'refused' | 'listening' | 'fetching' | 'ready';
  readonly plan?: string;
  readonly detail: string;
  readonly problem?: string;
  readonly from?: string | null;
  readonly lastSeq?: number;
}

/** The body of `GET /members/force`. */
export interface Plans extends Plan {
  readonly log: string;
  readonly new: Plan;
}

interface Accepted {
  readonly log: string;
  readonly from: string;
  readonly lastSeq: number;
  readonly detail: string;
}

interface Forced extends Accepted {
  /** The outcome, as a sentence. */
  readonly result: string;
}

interface MasterHealth extends Health {
  readonly log: string | null;
  readonly branch?: string;
  readonly forcedEpoch?: number;
  readonly waitingFor?: string;
  readonly voters?: { readonly names: readonly string[] };
  readonly secondaries?: readonly { readonly id: string; readonly status: string; readonly differsAt?: number }[];
}

/**
 * Resolves once the forced log has a master.
 * @param clients one for each node, without retries. A client of several nodes avoids a master that has no
 *   quorum, and would send the order elsewhere.
 * @throws RlogError
 */
export function force(order: Order, clients: readonly RlogClient[], operator: Operator): Promise<Forced> {
  return new Force(order, clients, operator).run();
}

class Force {
  private approved: string | null = null;
  private told = '';
  private waitingSince = performance.now();
  private turn = 0;
  /** The last poll that met neither a standby nor an unreachable node. */
  private served = { at: performance.now(), turn: 0 };
  /** Nodes were ordered to set aside the entries after this one, because of damage. Null: they were not. */
  private keptSeq: number | null = null;

  constructor(
    private readonly order: Order,
    private readonly clients: readonly RlogClient[],
    private readonly operator: Operator,
  ) {}

  private get client(): RlogClient {
    return this.clients[this.turn % this.clients.length] as RlogClient;
  }

  async run(): Promise<Forced> {
    for (;;) {
      const ordered = await this.tryOrder().catch((error: unknown) => this.tolerate(error));
      if (ordered !== null) return this.untilLeading(ordered.accepted, ordered.before);
      const state = this.keptSeq !== null ? HALFWAY : 'Nothing was forced.';
      await this.wait(
        new RlogError(`The master was not ready in that time. ${state}`, this.keptSeq !== null && 'unknown'),
      );
    }
  }

  /** Turns to the next node, unless this one works on the order. Throws an error that ends the force. */
  private tolerate(error: unknown): null {
    const isHalfway = this.keptSeq !== null;
    if (error instanceof RefusedError && TRANSIENT.includes(error.kind)) {
      if (error.kind !== 'plan-changed' && error.problem.state === undefined) {
        this.tell(error.problem.detail ?? error.message);
        this.turn += 1;
      }
      this.served = { at: performance.now(), turn: this.turn };
      return null;
    }
    const mayRepeat = error instanceof RlogError && isRetriable(error) && (isHalfway || error.stored === false);
    if (!mayRepeat && !isRefusal(error, 'standby')) throw error;
    this.turn += 1;
    const isLate = performance.now() - this.served.at > Math.max(this.order.retryMs ?? 0, SEARCH_MS_MIN);
    if (isLate && !isHalfway && this.turn - this.served.turn >= this.clients.length) throw error;
    return null;
  }

  /** Turns to the node that leads or tries to. If none is listed, the present one answers. */
  private async health(): Promise<MasterHealth> {
    for (const last = this.turn + this.clients.length; this.turn < last; this.turn += 1) {
      const health = await this.client.call<MasterHealth>('GET', '/health').catch(() => null);
      if (health !== null && health.role !== 'secondary' && health.status !== 'standby') return health;
    }
    // Its redirection tells the client where the master is.
    await this.client.call('GET', '/members/force');
    return this.client.call('GET', '/health');
  }

  /** Null: there is no plan to order yet. */
  private async tryOrder(): Promise<{ readonly accepted: Accepted; readonly before: MasterHealth } | null> {
    const { log, ...plan } = await this.currentPlan();
    const before = await this.health();
    if (plan.state === 'listening') {
      this.tell(this.keptSeq === null ? plan.detail : 'Waiting for the nodes to report their logs.');
      const accepted = await this.keepListening(log);
      return accepted === null ? null : { accepted, before };
    }
    const id = plan.plan ?? (plan.state === 'fetching' ? `fetching from ${plan.from}` : plan.detail);
    const isApproved = id === this.approved || (this.keptSeq !== null && (plan.lastSeq ?? 0) >= this.keptSeq);
    if (!isApproved) this.tell(this.approved === null ? situationOf(before, log) : 'The plan has changed.');
    if (plan.state === 'fetching' && plan.detail !== this.told) this.waitingSince = performance.now();
    if (!isApproved || plan.state === 'fetching') this.tell(plan.detail);
    this.approved = id;
    if (!isApproved && this.operator.confirm !== null) {
      if (this.keptSeq !== null) this.tell(HALFWAY);
      await this.operator.confirm(log);
      this.waitingSince = performance.now();
      return this.tryOrder();
    }
    const { keptSeq } = this;
    if (id.startsWith('damaged:')) {
      this.keptSeq = plan.lastSeq ?? 0;
      this.tell('The nodes look for an intact copy once more.');
    }
    const accepted = await this.send(log, plan.plan).catch((error: unknown) => {
      if (isRefusal(error, 'plan-changed')) this.keptSeq = keptSeq;
      throw error;
    });
    return { accepted, before };
  }

  /**
   * A candidate can release the lock before it has listened long enough to have a plan. An order
   * that matches no plan prevents that. Older nodes reject it: with `--yes` they get the real order.
   */
  private async keepListening(log: string): Promise<Accepted | null> {
    try {
      return await this.send(log, 'none');
    } catch (error) {
      if (!(error instanceof RefusedError) || error.kind !== 'invalid-request') throw error;
      return this.operator.confirm === null ? this.send(log, undefined) : null;
    }
  }

  private send(log: string, plan: string | undefined): Promise<Accepted> {
    return this.client.call('POST', '/members/force', { log: this.order.isNew ? 'new' : log, plan });
  }

  /** @throws RlogError for another log than the one that was named, and for a refusal */
  private async currentPlan(): Promise<Plan & { readonly log: string }> {
    const { log, isNew } = this.order;
    const plans = await this.client.call<Plans>('GET', '/members/force');
    if (log !== null && log !== plans.log)
      throw new RlogError(`This log is named ${plans.log}, not ${log}. Nothing was forced.`, false);
    const plan = isNew ? plans.new : plans;
    if (plan.state === 'refused') {
      const { problem, detail } = plan;
      throw new RefusedError({ type: `/problems/${problem}`, title: `Refused (${problem})`, status: 409, detail });
    }
    return { ...plan, log: plans.log };
  }

  /** An accepted order is void if its node loses the lock, so only the new branch proves success. */
  private async untilLeading(accepted: Accepted, before: MasterHealth): Promise<Forced> {
    const { isNew } = this.order;
    this.waitingSince = performance.now();
    for (;;) {
      const health = await this.health().catch((error: unknown) => {
        if (!(error instanceof RlogError)) throw error;
        this.tell(error.message);
        return null;
      });
      if (health !== null && isLeading(health) && (isNew || hasBranched(health, before))) {
        const isOver = health.status !== 'read-only' || performance.now() - this.waitingSince > FOLLOW_MS;
        if (isOver) return { ...accepted, result: resultOf(accepted, health, isNew) };
        this.tell('The log is forced. Waiting for the members to follow it.');
        await pause(POLL_MS);
      } else
        await this.wait(new RlogError('The force was accepted but has not begun yet: see rlog doctor.', 'unknown'));
    }
  }

  private async wait(late: RlogError): Promise<void> {
    if (performance.now() - this.waitingSince > this.order.timeoutMs) throw late;
    await pause(POLL_MS);
  }

  private tell(text: string): void {
    if (text !== this.told) this.operator.tell(text);
    this.told = text;
  }
}

function isLeading({ role, status }: MasterHealth): boolean {
  return role !== 'secondary' && ['ok', 'degraded', 'read-only'].includes(status);
}

function hasBranched(now: MasterHealth, before: MasterHealth): boolean {
  return now.branch !== before.branch || now.forcedEpoch !== before.forcedEpoch;
}

function situationOf(health: MasterHealth, logName: string): string {
  const { node, status, waitingFor, log, branch, voters, secondaries = [], first = 1, head } = health;
  const rows: (readonly [string, string])[] = [
    ['log', `${logName}, id ${branch ?? log ?? 'none yet'}`],
    ['voters', voters?.names.join(', ') || 'unknown'],
    [node, `holds ${keptEntries({ first, last: head })}`],
    ...secondaries.map((member) => [member.id, member.status] as const),
  ];
  const width = Math.max(...rows.map(([name]) => name.length));
  const title = `${node} is ${status}${waitingFor === undefined ? '' : `, waiting for ${waitingFor}`}`;
  return [title, ...rows.map(([name, text]) => `  ${name.padEnd(width)}  ${text}`)].join('\n');
}

function resultOf({ from, lastSeq }: Accepted, health: MasterHealth, isNew: boolean): string {
  const { node, status, epoch, log, branch = log, first = 1 } = health;
  const outcome = isNew
    ? `A new log has begun in epoch ${epoch}: ${log}.`
    : `The log continues in epoch ${epoch} with ${keptEntries({ first, last: lastSeq })} of ${from}; its branch is ${branch}.`;
  const losses = (health.losses ?? []).map((loss) => `${node}: ${loss}.`);
  return [`${outcome} ${node} is ${status}.`, ...losses, ...nextSteps(health)].join(' ');
}

/** A force removes no member, so the absent ones still count towards the quorum. */
function nextSteps({ status, secondaries = [] }: MasterHealth): string[] {
  const steps = secondaries.flatMap(({ id, status: state, differsAt }) => {
    if (differsAt !== undefined) return `${id} holds abandoned entries: stop it, move its folder away and start it.`;
    if (status !== 'read-only' || state === 'Healthy') return [];
    return `Start ${id}, or run "rlog members remove ${id}" if it is permanently lost.`;
  });
  return status === 'read-only' && steps.length === 0 ? ['For the cause, run: rlog doctor'] : steps;
}
