/**
 * Simulates the readers of a run, and checks rule S9 of README.md. A reader sees a node's log as the node's
 * HTTP adapter would, and throws a `Violation` if that contradicts what it saw before. There are three kinds:
 *
 * - A *tail* follows the log across random nodes with a resume token. Whenever a node lets it continue, its
 *   copy must match that node's log. The node must therefore reset the tail if entries of the copy were
 *   truncated, or if entries that the tail lacks were trimmed. Within one branch, no reset may drop an entry
 *   that the token calls committed. At the end of the run the tail must have the whole log.
 * - A reader of committed entries reads at random nodes, and asks for at least what it has already read
 *   (`minSeq`). Within one log, those entries never change.
 * - A client whose append was acknowledged by a majority looks for the entry at a random node. It must find
 *   the entry once that node reports the seq as committed.
 */
import { type Identity, isPrefixOf } from '#protocol/identity';
import { entryOf, type LogRecord } from '#protocol/record';
import { judge, type NodePosition, type ResumeToken, tokenAt } from '#protocol/resume-token';
import type { SeededRandom } from '#simulator/seeded-random';
import { isBlank, isSame, lineOf } from '../model/records';
import type { SimProcess } from '../model/sim-process';
import type { World } from '../model/world';
import type { GuaranteeLedger } from './guarantee-ledger';
import type { History } from './history';
import { Violation } from './violation';

/** An entry that a majority has acknowledged. */
interface Expected {
  readonly seq: number;
  readonly text: string;
  /** The identity of the log in which the entry was acknowledged. */
  readonly log: Identity | null;
}

/** The time for which a client polls a node for an acknowledged entry, and the interval between the polls. */
const READ_MS = 2_000;
const POLL_MS = 50;
/** The mean time between two reads of one tail, or of the reader of committed entries. */
const THINK_MS = 300;
const TAILS = 2;

export class Readers {
  /** The number of reads that reached a running node. */
  reads = 0;
  private isOver = false;
  private readonly tails: Tail[];
  /** The entries that were read as committed, by identity. */
  private readonly commits = new Map<Identity, LogRecord[]>();

  constructor(
    private readonly world: World,
    private readonly history: History,
    private readonly ledger: GuaranteeLedger,
    private readonly random: SeededRandom,
    private readonly nodes: readonly string[],
  ) {
    this.tails = Array.from({ length: TAILS }, () => new Tail(ledger));
  }

  start(): void {
    for (const tail of this.tails) this.keepReading((process) => tail.resumeAt(process, 1 + this.random.below(200)));
    this.keepReading((process) => this.readCommitted(process));
  }

  stop(): void {
    this.isOver = true;
  }

  /**
   * Forgets the committed entries. It is called when every store was lost at once, so that another log
   * follows.
   */
  forget(): void {
    this.commits.clear();
  }

  /**
   * Polls the node until it reports the seq as committed, and then checks the entry. Gives up after
   * `READ_MS`.
   */
  expect(node: string, expected: Expected): void {
    const deadline = this.world.now + READ_MS;
    const poll = (): void => {
      const process = this.world.processes.get(node);
      if (process !== undefined && process.shown.commit >= expected.seq) return this.compare(process, expected);
      if (this.world.now < deadline && !this.isOver) this.world.timeline.after(POLL_MS, poll);
    };
    poll();
  }

  /** Checks at the end of a run that every tail can continue at this node, and then has the whole log. */
  judge(process: SimProcess): void {
    for (const tail of this.tails) tail.finish(process);
  }

  /**
   * Calls `read` at random intervals with a random node, until the readers stop or a disk is rolled back. A
   * rolled-back disk has forgotten votes and acks, on which the checked rules rely.
   */
  private keepReading(read: (process: SimProcess) => void): void {
    this.world.timeline.after(1 + this.random.below(2 * THINK_MS), () => {
      if (this.isOver || !this.ledger.hasNoRollback) return;
      const process = this.world.processes.get(this.random.pick(this.nodes));
      if (process !== undefined) {
        this.reads += 1;
        read(process);
      }
      this.keepReading(read);
    });
  }

  /**
   * Checks that the node has the acknowledged entry at its seq. A node with records of another log or branch
   * is skipped. A missing entry is allowed if the run has done more damage than the log must survive.
   */
  private compare({ node, shown, disk }: SimProcess, { seq, text, log }: Expected): void {
    if (shown.outline.identity !== log) return;
    const record = disk.durableRecords[(shown.outline.indexOf(seq) ?? 0) - 1];
    // The other checkers compare a blank with its original.
    if (record !== undefined && isBlank(record)) return;
    const message = record === undefined ? null : entryOf(record.bytes).message;
    this.reads += 1;
    if (message !== text && this.history.mustSurvive(text))
      throw new Violation('S9', `${node} shows ${message} at ${seq}, where ${text} was safely acknowledged`);
  }

  /** Reads the node's committed entries, and compares them with those that were read before. */
  private readCommitted({ node, shown, disk }: SimProcess): void {
    const log = shown.identity;
    // `shown.identity` is the branch that the node follows, and `outline.identity` is the branch of its
    // records. After a force, a node may follow the new branch before it has stored that branch's first
    // record. Such a node cannot say what is committed in the new branch.
    if (log === null || shown.outline.identity !== log) return;
    const readBefore = this.commits.get(log) ?? [];
    this.commits.set(log, readBefore);
    // The reader asks for at least what it has read before (`minSeq`), so a node that lags would refuse the
    // read.
    if (shown.commit < readBefore.length) return;
    for (const [at, record] of entriesOf(disk.durableRecords, shown.commit).entries()) {
      const former = readBefore[at];
      if (former === undefined) readBefore.push(record);
      else if (!isSame(former, record))
        throw new Violation('S9', `${node} shows ${lineOf(record)} where ${lineOf(former)} was read as committed`);
    }
  }
}

/** A reader that follows the log with a resume token, and keeps a copy of the entries. */
class Tail {
  private readonly copy: LogRecord[] = [];
  private token: ResumeToken | null = null;

  constructor(private readonly ledger: GuaranteeLedger) {}

  /** Resumes at the node, reads up to `limit` entries, and checks the whole copy against the node's log. */
  resumeAt(process: SimProcess, limit: number): void {
    const { shown, disk, node } = process;
    const here = positionAt(process);
    if (here.log === null) return;
    if (this.token !== null) {
      const verdict = judge(this.token, here, shown.outline);
      if (verdict.verdict === 'wait') return;
      if (verdict.verdict === 'reset') this.reset(process, this.token, { ...verdict, log: here.log });
    }
    // A real reader never sees the entries that were trimmed before it came. They are copied all the same, so
    // that the length of the copy equals the last seq.
    this.copy.push(...entriesOf(disk.durableRecords, here.first - 1).slice(this.copy.length));
    const entries = entriesOf(disk.durableRecords, here.head);
    this.copy.push(...entries.slice(this.copy.length, this.copy.length + limit));
    for (const [at, record] of this.copy.entries()) {
      const own = entries[at];
      if (own === undefined || !isSame(own, record))
        throw new Violation(
          'S9',
          `a tail has ${lineOf(record)} at ${at + 1}, and goes on at ${node}, which shows ${own === undefined ? 'nothing' : lineOf(own)}`,
        );
    }
    this.token = tokenAt(this.copy.length, here, shown.outline);
  }

  finish(process: SimProcess): void {
    this.resumeAt(process, Number.POSITIVE_INFINITY);
    const { head } = positionAt(process);
    if (this.copy.length !== head)
      throw new Violation(
        'S9',
        `a tail has ${this.copy.length} entries and waits at ${process.node}, which has ${head}`,
      );
  }

  /**
   * Checks that the node may reset the tail, and drops the copy's entries from the seq `from` on. The reason
   * `cut` claims a truncation, which is possible only in the token's own branch or a later one.
   */
  private reset(
    { node }: SimProcess,
    token: ResumeToken,
    { from, reason, log }: { readonly from: number; readonly reason: string; readonly log: Identity },
  ): void {
    const isSameBranch = log === token.log;
    if (reason !== 'trimmed' && this.ledger.isGuaranteed && isSameBranch && from <= token.commit)
      throw new Violation(
        'S9',
        `a tail is told by ${node} to drop ${from} (${reason}), and knows ${token.commit} as committed`,
      );
    if (reason === 'cut' && !isPrefixOf(token.log, log))
      throw new Violation('S9', `a tail of ${token.log} is told by ${node} that ${log} was cut`);
    this.copy.length = Math.min(this.copy.length, from - 1);
  }
}

function positionAt({ shown, head }: SimProcess): NodePosition & { readonly log: Identity | null } {
  const { outline, firstVisible: first, commit } = shown;
  return { log: outline.identity, first, head, commit, logHead: null };
}

/** Returns the first `count` entries of a log, without its control records. */
function entriesOf(log: readonly LogRecord[], count: number): LogRecord[] {
  const entries: LogRecord[] = [];
  for (const record of log) {
    if (entries.length >= count) break;
    if (record.control === null) entries.push(record);
  }
  return entries;
}
