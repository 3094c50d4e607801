/**
 * The steps of a leader: who takes its records, what it appends, how it changes the configuration, and what
 * follows from who holds what.
 */
import { includesVoter, majorityIndex } from '#protocol/voters';
import { byName, commonLength, type Log, type ModelRecord } from '../log';
import { type Shape, STRANGE_ENTRY, type Step, step } from '../shape';
import { identityOf, type Leadership, type ModelNode, node, type State, withNode } from '../state';
import { fill, takenFrom } from './snapshot';

/**
 * What a follower takes: everything, all but the last record, only the truncation (`cut`), or only the word
 * which log that is.
 */
const TAKES = ['all', 'but one', 'cut', 'the word'] as const;
type Taken = (typeof TAKES)[number];

export class Leaderships {
  constructor(private readonly shape: Shape) {}

  /** Starts a leadership with this log. */
  begin(state: State, at: number, log: Log, leadership: Omit<Leadership, 'commit'>): State {
    const { commit } = node(state, at);
    const next = withNode({ ...state, brokerKnows: true }, at, {
      log,
      seen: log.identity,
      hardStateEpoch: leadership.epoch,
      hardStateReign: leadership.id,
      hardStateLog: null,
      leadership: { ...leadership, commit },
    });
    return this.advance(next, at);
  }

  addSteps(state: State, at: number, steps: Step[]): void {
    const { setup, names, secondaryNumbers, choices } = this.shape;
    const name = names[at];
    const own = node(state, at);
    const { leadership } = own;
    if (leadership === null) return;
    if (setup.most.brokerUntold && !state.brokerKnows)
      steps.push(step('the broker is told of the log', { ...state, brokerKnows: true }));
    for (const to of secondaryNumbers) {
      for (const how of TAKES) {
        const synced = this.sync(state, at, to, how);
        if (synced !== null) steps.push(step(`${names[to]} takes ${how} of ${name}`, synced));
      }
    }
    const appended = state.entries < setup.most.entries ? this.appendEntry(state, at) : null;
    if (appended !== null) steps.push(step(`${name} appends x${appended.entries}`, appended));
    for (const alive of choices) {
      const changed = this.changeConfiguration(state, at, alive);
      if (changed !== null)
        steps.push(step(`${name} changes the configuration to ${configurationWords(node(changed, at).log)}`, changed));
    }
    const outside = (what: string, next: State) => steps.push({ what, state: next, fromOutside: true });
    outside(`${name} stops`, withNode(state, at, { leadership: null, commit: leadership.commit }));
    if (leadership.commit > own.commit) outside(`${name} crashes`, withNode(state, at, { leadership: null }));
  }

  sync(state: State, at: number, to: number, how: Taken): State | null {
    const { rules, setup } = this.shape;
    const master = node(state, at);
    const follower = node(state, to);
    const { leadership, log } = master;
    if (leadership === null) return null;
    // Nobody is led before the broker knows of the log.
    if (setup.most.brokerUntold && !state.brokerKnows) return null;
    if (!rules.mayFollow(identityOf(follower), identityOf(master))) return null;
    if (!this.shape.isAllowed(log) || rules.isBound(follower, identityOf(master), leadership)) return null;
    const common = takenFrom(rules, follower, master);
    if (common === null) return null;
    const length = lengthOf(how, follower.log, master, common);
    if (length === null || (how === 'the word' && identityOf(follower) === identityOf(master))) return null;
    const taken = fill(rules, { own: follower, source: master, common, length });
    const commit = Math.max(Math.min(follower.commit, length), Math.min(leadership.commit, length));
    if (follower.log === log && follower.commit === commit && follower.hardStateEpoch === leadership.epoch) return null;
    const next = withNode({ ...state, brokerKnows: true }, to, {
      ...(how === 'the word' ? {} : taken),
      seen: identityOf(master),
      commit: how === 'the word' ? follower.commit : commit,
      hardStateEpoch: leadership.epoch,
      hardStateReign: leadership.id,
      hardStateLog: null,
    });
    return this.advance(next, at);
  }

  appendEntry(state: State, at: number): State | null {
    const { leadership, log } = node(state, at);
    if (leadership === null || leadership.commit < leadership.opening) return null;
    const entry = state.entries + 1;
    const longer = log.append({ epoch: leadership.epoch, reign: leadership.id, entry, configuration: null });
    return this.advance(withNode({ ...state, entries: entry }, at, { log: longer }), at);
  }

  changeConfiguration(state: State, at: number, alive: readonly number[]): State | null {
    const { leadership, log } = node(state, at);
    if (leadership === null || log.configuration === null) return null;
    if (leadership.commit < leadership.opening || log.configurationIndex > leadership.commit) return null;
    const next = this.shape.rules.nextConfiguration(log.configuration, {
      self: this.shape.voter(state, at),
      members: this.shape.members,
      caughtUp: (name) => {
        const each = alive.find((number) => this.shape.names[number] === name);
        return each !== undefined && this.held(state, at, each) >= leadership.commit ? node(state, each).store : null;
      },
    });
    if (next === null) return null;
    const record: ModelRecord = {
      epoch: leadership.epoch,
      reign: leadership.id,
      entry: 0,
      configuration: { ...next, voters: [...next.voters].sort(byName) },
    };
    return this.advance(withNode(state, at, { log: log.append(record) }), at);
  }

  /** How much of the master's log a node holds, as an ack to this leadership says it. */
  private held(state: State, at: number, of: number): number {
    const master = node(state, at);
    const other = node(state, of);
    if (!this.shape.rules.counts(other, master.log, master.leadership?.id ?? '')) return 0;
    return other.hardStateReign === master.leadership?.id
      ? commonLength(other.log, master.log)
      : Math.min(other.log.length, master.log.length);
  }

  /** Commit moves as far as the voters hold the log; whoever waits for w = m is answered. */
  advance(state: State, at: number): State {
    const master = node(state, at);
    const { leadership, log } = master;
    if (leadership === null || log.configuration === null) return state;
    const heldBy = (number: number) => (number === at ? log.length : this.held(state, at, number));
    const others = this.shape.secondaryNumbers;
    const voters = [at, ...others].map((number) => ({ voter: this.shape.voter(state, number), held: heldBy(number) }));
    const index = majorityIndex(log.configuration.voters, (voter) => {
      const holder = voters.find((each) => this.shape.rules.sameVoter(voter, each.voter));
      return holder?.held ?? 0;
    });
    let next = state;
    let commit = leadership.commit;
    if (index > commit && log.prefix(index).lastEpoch === leadership.epoch) {
      commit = index;
      next = withNode(next, at, { leadership: { ...leadership, commit } });
    }
    let { acked, trims } = next;
    for (let length = 1; length <= commit; length += 1) {
      const place = log.prefix(length);
      if (place.record?.trims !== undefined && !trims.includes(place)) trims = [...trims, place];
      if (place.record?.entry === 0 || place.record?.entry === STRANGE_ENTRY || acked.includes(place)) continue;
      const holders = 1 + others.filter((number) => heldBy(number) >= length).length;
      if (holders >= this.shape.majority) acked = [...acked, place];
    }
    if (acked !== next.acked || trims !== next.trims) next = { ...next, acked, trims };
    return commit >= leadership.opening ? this.settle(next, at, commit) : next;
  }

  /** Notes which nodes have made good what they lost, and whether all have been voters. */
  private settle(state: State, at: number, commit: number): State {
    const { log } = node(state, at);
    let { lost, grownUp } = state;
    if (log.configurationIndex <= commit && log.configuration !== null) {
      for (const number of [at, ...this.shape.secondaryNumbers]) {
        if ((lost & (1 << number)) === 0) continue;
        const { log: own } = node(state, number);
        const isBack = own.length >= log.configurationIndex && own.length >= commit && log.contains(own);
        const holdsAll = state.acked.every((each) => own.contains(each));
        if (isBack && holdsAll && includesVoter(log.configuration.voters, this.shape.voter(state, number)))
          lost &= ~(1 << number);
      }
    }
    const logId = log.path[1]?.identity ?? '';
    const { everVoters } = log.prefix(commit);
    if (!grownUp.includes(logId) && this.shape.members.every((name) => everVoters.has(name)))
      grownUp = [...grownUp, logId];
    return lost === state.lost && grownUp === state.grownUp ? state : { ...state, lost, grownUp };
  }
}

/** How long the follower's log is then; null: it does not come to that. */
function lengthOf(how: Taken, own: Log, { log: master, base }: ModelNode, common: number): number | null {
  switch (how) {
    case 'all':
      return master.length;
    case 'but one':
      // A snapshot is taken as a whole.
      return master.length - 1 <= common || master.length - 1 === own.length || master.length - 1 < base
        ? null
        : master.length - 1;
    case 'cut':
      return own.length <= common ? null : common;
    case 'the word':
      return own.length;
  }
}

function configurationWords(log: Log): string {
  return `{${log.configuration?.voters.map(({ node: name }) => name).join(' ')}}`;
}
