/**
 * Carries out `rlog force`, which makes a log continue after the permanent loss of a majority of the voters,
 * or of every intact copy of an entry.
 *
 * The master computes a *plan*, which says what a force would keep and lose (`GET /members/force`). An
 * *order* is the request to carry out a plan (`POST /members/force`).
 *
 *     get the plan ──▶ show and confirm it ──▶ order that plan ──▶ wait for a writable log
 *          ▲                                        │
 *          └──── not ready yet, or plan changed ────┘
 *
 * The order carries the id of the confirmed plan, and the master refuses the order if the plan has changed.
 *
 * A force over a damaged entry takes two steps. The first order makes the nodes set the damaged part of their
 * logs aside, and a later order forces the log that remains. Between the two, the force is *halfway*.
 */
import type { Health } from '#client/answers';
import type { RlogClient } from '#client/client';
import { isRefusal, RefusedError, RlogError } from '#client/errors';
import { isRetriable, pause } from '#client/transport/retries';
import { keptEntries } from '#protocol/entry';

const HALFWAY = 'Nodes may have set entries aside already. The log then takes no appends until a force completes.';
const POLL_MS = 250;
/**
 * How long the command waits for the running members to follow the forced log, while that log is read-only.
 */
const FOLLOW_MS = 5_000;
/**
 * The refusals that are retried. They occur while the master prepares the force, or while promotable nodes
 * campaign one after another without being elected.
 */
const TRANSIENT = ['not-yet', 'plan-changed', 'no-master', 'shutting-down', 'not-ready'];
/**
 * The shortest time for which the command retries if it meets only standbys and unreachable nodes. A
 * promotable node that loses the race for the lock is a standby for a moment, whereas a real standby remains
 * one.
 */
const SEARCH_MS_MIN = 3_000;

interface ForceOptions {
  /** The LOG_NAME that the master must have, or null if any name is accepted. */
  readonly log: string | null;
  /** Whether to bootstrap an empty log instead of continuing an existing log. */
  readonly isNew: boolean;
  /**
   * The timeout of each of two waits: until the master accepts the order, and then until a master leads the
   * forced log. The time restarts after a prompt, and whenever the master makes progress in fetching entries.
   */
  readonly timeoutMs: number;
  /**
   * How long the command retries while all nodes are standbys or unreachable, but at least `SEARCH_MS_MIN`.
   * Once the force is halfway, only `timeoutMs` ends the retries.
   */
  readonly retryMs: number;
}

interface Operator {
  tell(text: string): void;
  /**
   * Asks the operator about the plan that was just shown, and rejects unless the operator confirms it. Null
   * means that every plan is approved (`--yes`).
   */
  readonly confirm: ((logName: string) => Promise<void>) | null;
}

/** A plan as the master reports it. See services/master/core/election/force.ts. */
type Plan = { readonly state: 'refused'; readonly problem: string; readonly detail: string } | OpenPlan;

/** A plan that is not refused. `plan` is its id, and `lastSeq` is the last entry that would be kept. */
type OpenPlan =
  | { readonly state: 'listening'; readonly detail: string }
  | { readonly state: 'fetching' | 'ready'; readonly plan: string; readonly detail: string; readonly lastSeq: number };

/** The body of `GET /members/force`: the plan for continuing the log, and in `new` the plan for a new log. */
export type Plans = Plan & { readonly log: string; readonly new: Plan };

/** The master's answer to an order that it has accepted. */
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
 * Forces the log, and resolves once the forced log has a master.
 * @param clients a client without retries for each node. A single client of several nodes would avoid a
 * master that has no quorum, and send the order elsewhere.
 * @throws RlogError
 */
export function force(options: ForceOptions, clients: readonly RlogClient[], operator: Operator): Promise<Forced> {
  return new Force(options, clients, operator).run();
}

class Force {
  /**
   * The id of the last plan that was approved or put to the operator, or null if no plan has been shown yet.
   * It is set before the prompt, because a declined prompt ends the command.
   */
  private approved: string | null = null;
  /** The last text that was shown to the operator. A poll that yields the same text does not repeat it. */
  private told = '';
  private waitingSince = performance.now();
  /** The number of times that the command has moved on to the next node. It selects the current client. */
  private turn = 0;
  /**
   * The time and the turn of the last transient refusal, or of the start if there was none. Such a refusal
   * shows that a node is reachable and is not a standby.
   */
  private lastTransient = { at: performance.now(), turn: 0 };
  /**
   * The seq after which the nodes were ordered to set their entries aside because of damage, or null if there
   * was no such order. The force is halfway if this is not null.
   */
  private keptSeq: number | null = null;

  constructor(
    private readonly options: ForceOptions,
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
      const isHalfway = this.keptSeq !== null;
      const state = isHalfway ? HALFWAY : 'Nothing was forced.';
      const stored = isHalfway ? 'unknown' : false;
      await this.wait(new RlogError(`The master was not ready in that time. ${state}`, stored));
    }
  }

  /**
   * Handles an error of `tryOrder`. Returns null if the attempt may be repeated, and otherwise rethrows the
   * error. The next attempt goes to the next node, unless the current node is working on the force.
   */
  private tolerate(error: unknown): null {
    const isHalfway = this.keptSeq !== null;
    if (error instanceof RefusedError && TRANSIENT.includes(error.kind)) {
      // A node that is preparing the force reports the state of its plan, or that the plan has changed.
      const isWorkingOnForce = error.kind === 'plan-changed' || error.problem.state !== undefined;
      if (!isWorkingOnForce) {
        this.tell(error.problem.detail ?? error.message);
        this.turn += 1;
      }
      this.lastTransient = { at: performance.now(), turn: this.turn };
      return null;
    }
    // An order with an unknown outcome is repeated only if the force is already halfway.
    const mayRepeat = error instanceof RlogError && isRetriable(error) && (isHalfway || error.stored === false);
    if (!mayRepeat && !isRefusal(error, 'standby')) throw error;
    this.turn += 1;
    const isLate = performance.now() - this.lastTransient.at > Math.max(this.options.retryMs, SEARCH_MS_MIN);
    const hasTriedAll = this.turn - this.lastTransient.turn >= this.clients.length;
    if (isLate && !isHalfway && hasTriedAll) throw error;
    return null;
  }

  /**
   * Moves on to the node that leads or campaigns, and returns its health. If none of the given nodes does,
   * the request follows the current node's redirect to the master.
   */
  private async health(): Promise<MasterHealth> {
    for (const last = this.turn + this.clients.length; this.turn < last; this.turn += 1) {
      const health = await this.client.call<MasterHealth>('GET', '/health').catch(() => null);
      if (health !== null && health.role !== 'secondary' && health.status !== 'standby') return health;
    }
    // A secondary redirects this request, and the client learns from the redirect where the master is.
    await this.client.call('GET', '/members/force');
    return this.client.call('GET', '/health');
  }

  /**
   * Gets the plan, has it confirmed if it is new, and orders it. Resolves with the master's answer and its
   * health before the order. A refused order rejects.
   */
  private async tryOrder(): Promise<{ readonly accepted: Accepted; readonly before: MasterHealth }> {
    const { log, plan } = await this.currentPlan();
    const before = await this.health();
    if (plan.state === 'listening') {
      this.tell(this.keptSeq === null ? plan.detail : 'Waiting for the nodes to report their logs.');
      // A candidate has a plan only after it has listened long enough to hear from every running node, and it
      // may release the lock before then. An order whose id matches no plan makes the candidate hold the
      // lock, and forces nothing.
      return { accepted: await this.send(log, 'none'), before };
    }
    const { plan: id, lastSeq } = plan;
    // Halfway, the operator has already agreed to lose the entries after `keptSeq`. A plan that loses no more
    // than those entries needs no second confirmation.
    const isApproved = id === this.approved || (this.keptSeq !== null && lastSeq >= this.keptSeq);
    if (!isApproved) this.tell(this.approved === null ? situationOf(before, log) : 'The plan has changed.');
    if (plan.state === 'fetching' && plan.detail !== this.told) this.waitingSince = performance.now();
    if (!isApproved || plan.state === 'fetching') this.tell(plan.detail);
    this.approved = id;
    if (!isApproved && this.operator.confirm !== null) {
      if (this.keptSeq !== null) this.tell(HALFWAY);
      await this.operator.confirm(log);
      this.waitingSince = performance.now();
      // The plan may have changed while the prompt was open, so it is fetched again before it is ordered.
      return this.tryOrder();
    }
    const keptSeqBefore = this.keptSeq;
    // The id of a plan that gives up damaged entries begins with `damaged:`. Its order is the first of the
    // two steps.
    const setsDamageAside = id.startsWith('damaged:');
    if (setsDamageAside) {
      this.keptSeq = lastSeq;
      this.tell('The nodes look for an intact copy once more.');
    }
    const accepted = await this.send(log, id).catch((error: unknown) => {
      // The master has not acted on this order, so the order has set nothing aside.
      if (isRefusal(error, 'plan-changed')) this.keptSeq = keptSeqBefore;
      throw error;
    });
    return { accepted, before };
  }

  private send(log: string, plan: string): Promise<Accepted> {
    return this.client.call('POST', '/members/force', { log: this.options.isNew ? 'new' : log, plan });
  }

  /**
   * Returns the master's current plan, together with the name of its log.
   * @throws RlogError if the log has another name than the operator gave, or if the master refuses to force
   * it
   */
  private async currentPlan(): Promise<{ readonly log: string; readonly plan: OpenPlan }> {
    const { log, isNew } = this.options;
    const plans = await this.client.call<Plans>('GET', '/members/force');
    if (log !== null && log !== plans.log)
      throw new RlogError(`This log is named ${plans.log}, not ${log}. Nothing was forced.`, false);
    const plan = isNew ? plans.new : plans;
    if (plan.state === 'refused') {
      const { problem, detail } = plan;
      throw new RefusedError({ type: `/problems/${problem}`, title: `Refused (${problem})`, status: 409, detail });
    }
    return { log: plans.log, plan };
  }

  /**
   * Waits until a master leads the forced log. An accepted order is void if its node loses the lock, so only
   * a new branch proves that an existing log was forced.
   */
  private async untilLeading(accepted: Accepted, before: MasterHealth): Promise<Forced> {
    const { isNew } = this.options;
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

  /** Pauses until the next poll, or throws `late` if the timeout has passed. */
  private async wait(late: RlogError): Promise<void> {
    if (performance.now() - this.waitingSince > this.options.timeoutMs) throw late;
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

/**
 * Returns whether the log was forced between the two reports. A force changes both the branch and
 * `forcedEpoch`, which is the epoch of the last force.
 */
function hasBranched(now: MasterHealth, before: MasterHealth): boolean {
  return now.branch !== before.branch || now.forcedEpoch !== before.forcedEpoch;
}

/** Describes the master, the log and the members. The operator sees this text before the first plan. */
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

/**
 * Returns what the operator still has to do. A force removes no member, so absent members still count towards
 * the quorum and can keep the log read-only.
 */
function nextSteps({ status, secondaries = [] }: MasterHealth): string[] {
  const steps = secondaries.flatMap(({ id, status: state, differsAt }) => {
    if (differsAt !== undefined) return `${id} holds abandoned entries: stop it, move its folder away and start it.`;
    if (status !== 'read-only' || state === 'Healthy') return [];
    return `Start ${id}, or run "rlog members remove ${id}" if it is permanently lost.`;
  });
  return status === 'read-only' && steps.length === 0 ? ['For the cause, run: rlog doctor'] : steps;
}
