/**
 * Simulates the clients that append during a run, and reports their requests and answers to the `History` for
 * checking. An *operation* is one append as the client sees it, and each try of it is an *attempt*. A `Line`
 * holds the stream fields of one entry.
 *
 * - Clients append with every write concern, with and without ids. They send single entries, atomic bulk
 *   appends, or several separate appends that reach the master's state machine in one `append` event.
 * - They time out, disconnect, and retry at any master that is running. A client without a timeout waits
 *   indefinitely, and must be answered in the end.
 * - Occasionally they send the same append twice at once, reuse an id for another text, or use an id that the
 *   master is about to generate.
 * - In some runs, appends expect a head (`expectedSeq`), and two of them may race for the same head.
 * - In some runs, clients ask any master for a linearizable read, even a master that does not know that it
 *   has been replaced.
 */
import { isUnmetCondition } from '#master/core/append';
import type { AppendAnswer } from '#master/core/events';
import { generatedId, type NewEntry } from '#protocol/entry';
import { majority, type WriteConcern } from '#protocol/write-concern';
import type { SeededRandom } from '#simulator/seeded-random';
import { BrokenInvariant } from '../checks/broken-invariant';
import type { History, Line, Operation } from '../checks/history';
import type { Readers } from '../checks/readers';
import { checkRejection } from '../checks/rejections';
import { Violation } from '../checks/violation';
import type { MasterProcess } from './master-process';
import type { World } from './world';

interface Attempt {
  readonly operation: Operation;
  readonly ids: readonly (string | null)[];
  readonly writeConcern: WriteConcern;
  readonly process: MasterProcess;
  readonly triesLeft: number;
  /** The head that the append expects, or null if the append is unconditional. */
  readonly expectedSeq: number | null;
  readonly acknowledged?: (() => void) | undefined;
}

/** The number of recent ids that are remembered, so that one of them can be reused for another text. */
const RECENT_IDS = 20;

interface ClientOptions {
  readonly count: number;
  /** The mean pause between two appends of one client. */
  readonly thinkMs: number;
  /** True if every acknowledged append must survive this run, whatever its write concern. */
  readonly keepsAll: boolean;
  /**
   * True if the run ends with a force, after which linearizable reads and expected heads cannot be checked.
   */
  readonly isForced: boolean;
}

/** The time for which a linearizable read waits at a secondary. */
const SECONDARY_READ_MS = 3_000;

export class Clients {
  /** The attempts that wait for an answer. */
  readonly open = new Set<Attempt>();
  private isOver = false;
  private textCount = 0;
  /**
   * True if this run sends several texts as separate appends in one event, instead of as one atomic append.
   */
  private readonly sendsSeparately: boolean;
  /** The generator for expected heads. It is separate, so that its draws do not shift those of `random`. */
  private readonly headRandom: SeededRandom;
  /** True if some appends of this run expect a head. */
  private readonly usesExpectedSeq: boolean;
  /** The generator for linearizable reads, which only some runs make. */
  private readonly readRandom: SeededRandom;
  private readonly isReading: boolean;
  /** The generator for the linearizable reads at secondaries, which half of the reading runs make. */
  private readonly secondaryRandom: SeededRandom;
  private readonly readsAtSecondaries: boolean;
  private readCount = 0;
  private readonly recentIds: string[] = [];
  /** The ids that may have been used for more than one text. Only these ids may cause a conflict. */
  private readonly sharedIds = new Set<string>();

  constructor(
    private readonly world: World,
    private readonly history: History,
    private readonly readers: Readers,
    private readonly random: SeededRandom,
    private readonly options: ClientOptions,
  ) {
    this.sendsSeparately = random.split('sharing').chance(0.3);
    this.headRandom = random.split('expecting');
    this.usesExpectedSeq = !options.isForced && this.headRandom.chance(0.3);
    this.readRandom = random.split('linearizable');
    this.isReading = !options.isForced && this.readRandom.chance(0.3);
    this.secondaryRandom = random.split('reads at secondaries');
    this.readsAtSecondaries = this.isReading && this.secondaryRandom.chance(0.5);
  }

  start(): void {
    for (let client = 0; client < this.options.count; client += 1) this.runClient();
  }

  /** Stops new appends and the scheduling of retries. The open attempts keep waiting for their answers. */
  stop(): void {
    this.isOver = true;
  }

  /**
   * Sends one append without ids, timeout or retry.
   * @param acknowledged is called if the append is acknowledged
   * @param sizes the minimum length of each of its texts
   */
  appendOnce(process: MasterProcess, writeConcern: WriteConcern, acknowledged?: () => void, sizes = [0]): void {
    const operation = this.history.begin(sizes.map((size) => this.newText().padEnd(size, '.')));
    const ids = sizes.map(() => null);
    this.attempt({ operation, ids, writeConcern, process, triesLeft: 0, expectedSeq: null, acknowledged }, null);
  }

  /**
   * Sends an atomic append to streams. If `acknowledged` is given, the append waits for a majority, and
   * `acknowledged` is called on success.
   */
  appendUnit(lines: readonly Line[], acknowledged?: () => void): void {
    this.appendUnits([lines], acknowledged);
  }

  /** Sends each line as a separate append to its stream, all in one event of the master. */
  appendEach(lines: readonly Line[]): void {
    this.appendUnits(lines.map((line) => [line]));
  }

  private appendUnits(units: readonly (readonly Line[])[], acknowledged?: () => void): void {
    const process = this.someMaster();
    if (process === null) return;
    const writeConcern = acknowledged === undefined ? this.drawConcern() : 'majority';
    const attempts = units.map((lines): Attempt => {
      const operation = this.history.begin(
        lines.map(() => this.newText(0.5)),
        null,
        lines,
      );
      const ids = operation.texts.map((text) => this.ownId(text));
      return {
        operation,
        ids,
        writeConcern,
        process,
        triesLeft: this.random.below(5),
        expectedSeq: null,
        acknowledged,
      };
    });
    this.attemptAll(attempts, this.random.between(20, 3_000));
  }

  /** Runs one client, which appends after each random pause without waiting for earlier answers. */
  private runClient(): void {
    this.world.timeline.after(1 + this.random.below(2 * this.options.thinkMs), () => {
      if (this.isOver) return;
      if (this.isReading) this.readLinearizably();
      if (this.readsAtSecondaries) this.readAtSecondary();
      this.append();
      this.runClient();
    });
  }

  private append(): void {
    const process = this.someMaster();
    if (process === null) return;
    const count = this.random.chance(0.1) ? this.random.between(2, 4) : 1;
    const texts = Array.from({ length: count }, () => this.newText());
    const isSeparate = count > 1 && this.sendsSeparately;
    const hasIds = this.random.chance(0.5);
    const clashingId = this.random.chance(0.05) ? this.clashingId(process) : null;
    const ids = hasIds ? texts.map((text) => this.ownId(text)) : texts.map(() => null);
    if (clashingId !== null) ids[this.random.below(count)] = clashingId;
    const expectedSeq = isSeparate ? null : this.drawExpectedSeq(process);
    const common = { ids, writeConcern: this.drawConcern(), process, triesLeft: this.random.below(5), expectedSeq };
    const timeoutMs = this.random.chance(0.6) ? this.random.between(20, 3_000) : null;
    const beginAttempt = (some: readonly string[], first: number): Attempt => ({
      operation: this.history.begin(some, expectedSeq),
      ...common,
      ids: ids.slice(first, first + some.length),
    });
    const attempts = isSeparate ? texts.map((text, at) => beginAttempt([text], at)) : [beginAttempt(texts, 0)];
    this.attemptAll(attempts, timeoutMs);
    if (hasIds && this.random.chance(0.1)) this.attemptAll(attempts, timeoutMs);
    if (expectedSeq !== null && this.headRandom.chance(0.5)) this.attempt(this.rivalOf(common), timeoutMs);
  }

  /** Sometimes asks a random master for a linearizable read, and checks that the answer is not stale. */
  private readLinearizably(): void {
    const up = this.world.options.masters.flatMap((node) => this.world.masterOf(node) ?? []);
    if (up.length === 0 || !this.readRandom.chance(0.5)) return;
    const process = this.readRandom.pick(up);
    // `floor` is the highest seq that was safely acknowledged before the read. The read must show it.
    const floor = this.history.beginRead();
    process.enter(() =>
      process.read((answer) => {
        if (answer.outcome === 'confirmed') this.history.endRead(floor, answer.head);
      }),
    );
  }

  /** Asks a random secondary for a linearizable read, and checks what its readers see when it answers. */
  private readAtSecondary(): void {
    const up = this.world.options.secondaries.flatMap((node) => this.world.secondaryOf(node) ?? []);
    if (up.length === 0) return;
    const process = this.secondaryRandom.pick(up);
    const floor = this.history.beginRead();
    this.readCount += 1;
    const id = `read-${this.readCount}`;
    process.enter(() =>
      process.read(id, SECONDARY_READ_MS, ({ outcome }) => {
        if (outcome === 'confirmed') this.history.endRead(floor, process.machine.commit);
      }),
    );
  }

  /**
   * Draws the head that an append expects, or null for an unconditional append. It is usually the master's
   * real head, and sometimes off by one.
   */
  private drawExpectedSeq({ machine }: MasterProcess): number | null {
    if (!this.usesExpectedSeq || !this.headRandom.chance(0.3)) return null;
    return Math.max(0, machine.view.head + (this.headRandom.chance(0.1) ? this.headRandom.between(-1, 1) : 0));
  }

  /** Returns another append that expects the same head. */
  private rivalOf(common: Omit<Attempt, 'operation'>): Attempt {
    return { operation: this.history.begin([this.newText()], common.expectedSeq), ...common, ids: [null] };
  }

  private ownId(text: string): string {
    const id = `id-${text.slice(0, 12)}`;
    this.recentIds.push(id);
    if (this.recentIds.length > RECENT_IDS) this.recentIds.shift();
    return id;
  }

  /**
   * Returns an id that may clash: a recent id of another text, or one that the master has just generated or
   * soon will.
   */
  private clashingId({ machine }: MasterProcess): string {
    const seq = machine.view.outline.lastSeq + this.random.between(-2, 3);
    const generated = generatedId(machine.view.epoch.reign, Math.max(seq, 1));
    const id = this.random.chance(0.5) ? generated : (this.recentIds[this.random.below(RECENT_IDS)] ?? generated);
    this.sharedIds.add(id);
    return id;
  }

  private drawConcern(): WriteConcern {
    const nodes = this.world.options.secondaries.length + 1;
    const roll = this.random.next();
    if (roll < 0.4) return 'majority';
    if (roll < 0.5) return 'all';
    const mayBeUnsatisfiable = roll > 0.98;
    return this.random.between(1, mayBeUnsatisfiable ? nodes + 1 : nodes);
  }

  private attempt(attempt: Attempt, timeoutMs: number | null): void {
    const { operation, writeConcern, process, expectedSeq } = attempt;
    if (!process.isAlive) return this.retry(attempt, timeoutMs);
    this.history.try(operation);
    this.open.add(attempt);
    const entries = entriesOf(attempt);
    const check = this.rejectionCheck(attempt);
    const request = process.append({ entries, writeConcern, expectedSeq }, (answer) => {
      if (!this.open.delete(attempt)) return;
      check(answer);
      this.handleAnswer(attempt, answer, timeoutMs);
    });
    if (timeoutMs !== null) this.giveUpAfter([attempt], { request, timeoutMs });
  }

  /**
   * Sends the attempts as separate appends in one `append` event. If the master takes only the first few, the
   * others count as refused, and are sent again at once in another event.
   */
  private attemptAll(attempts: readonly Attempt[], timeoutMs: number | null): void {
    const [first] = attempts as readonly [Attempt];
    const { process, writeConcern } = first;
    if (attempts.length === 1) return this.attempt(first, timeoutMs);
    const entries = attempts.flatMap(entriesOf);
    for (const attempt of attempts) {
      this.history.try(attempt.operation);
      this.open.add(attempt);
    }
    // If the master takes only some attempts, the last callback of `process.append` removes the others from
    // this list. That happens before the call returns.
    const taken = [...attempts];
    const check = this.rejectionCheck(first);
    const onOutcome = (answer: AppendAnswer): void => {
      check(answer);
      for (const [at, attempt] of taken.entries())
        if (this.open.delete(attempt)) this.handleAnswer(attempt, answerOf(answer, at, taken.length), timeoutMs);
    };
    const request = process.append({ entries, writeConcern, separate: true }, onOutcome, (count) =>
      taken.splice(count),
    );
    if (timeoutMs !== null) this.giveUpAfter(taken, { request, timeoutMs });
    const rest = attempts.slice(taken.length).filter((attempt) => this.open.delete(attempt));
    for (const { operation } of rest) this.history.recordRefused(operation);
    if (rest.length > 0) this.attemptAll(rest, timeoutMs);
  }

  /**
   * Returns a function that checks the answer if it reports an unmet condition. The condition must really
   * have failed. Such an answer also counts as a linearizable read that begins now, so it must not be stale.
   */
  private rejectionCheck({ operation, process }: Attempt): (answer: AppendAnswer) => void {
    const { view } = process.machine;
    const { commit, truncations } = view;
    const floor = this.history.beginRead();
    return (answer) => {
      if (!isUnmetCondition(answer)) return;
      // A truncation may have removed the records on which the rejection was based.
      if (view.truncations === truncations) checkRejection(operation, answer, process, { commit });
      // With QUORUM_APPEND=false, the master answers without confirming that it still leads, so the answer
      // may be stale.
      if (!this.options.isForced && this.world.options.quorumAppend) this.history.endRead(floor, view.lastSeq);
    };
  }

  /** Gives up the attempts that are still open after `timeoutMs`, either by a timeout or by a disconnect. */
  private giveUpAfter(
    attempts: readonly Attempt[],
    { request, timeoutMs }: { request: number; timeoutMs: number },
  ): void {
    const why = this.random.chance(0.2) ? 'gone' : 'timeout';
    this.world.timeline.after(timeoutMs, () => {
      const open = attempts.filter((attempt) => this.open.has(attempt));
      const [{ process }] = attempts as readonly [Attempt];
      if (open.length === 0) return;
      if (why === 'gone') for (const attempt of open) this.open.delete(attempt);
      process.enter(() => process.giveUp(request, why));
      if (why === 'gone') for (const attempt of open) this.retry(attempt, timeoutMs);
    });
  }

  /**
   * Ends the open attempts at a process that has ended, and retries them if possible. Their outcome is
   * unknown.
   */
  lost(process: MasterProcess): void {
    for (const attempt of [...this.open]) {
      if (attempt.process !== process) continue;
      this.open.delete(attempt);
      this.history.recordUnknown();
      this.retry(attempt, null);
    }
  }

  /**
   * Checks the answer, records it in the history, and retries a refused or unresolved append. A violation
   * names its rule in ../checks/README.md: S4 says that entries acknowledged by a majority are committed, and
   * S5 that one id and message make one entry.
   */
  private handleAnswer(attempt: Attempt, answer: AppendAnswer, timeoutMs: number | null): void {
    const { operation, process } = attempt;
    switch (answer.outcome) {
      case 'acknowledged': {
        if (answer.first !== answer.seq - operation.texts.length + 1)
          throw new Violation('S5', `${operation.texts.length} entries are acknowledged from ${answer.first} on`);
        if (attempt.writeConcern === 'majority' && answer.seq > process.machine.view.commit)
          throw new Violation('S4', `${answer.seq} is acknowledged by a majority before it is committed`);
        // An append is *safe* if it must survive a failover. `members` omits the master.
        const isSafe = answer.w >= majority(process.machine.view.members.length + 1);
        const { reign } = process.machine.view.epoch;
        this.history.recordAcknowledged(operation, { seq: answer.seq, isSafe: isSafe || this.options.keepsAll, reign });
        if (isSafe && this.random.chance(0.2)) this.readBack(attempt, answer.seq);
        return attempt.acknowledged?.();
      }
      case 'trimmed':
        // `compared` is false if the master could not compare the retry's text with that of the trimmed
        // entry.
        if (!answer.compared && !attempt.ids.some((id) => id !== null && this.sharedIds.has(id)))
          throw new Violation('S5', `${operation.texts[0]} is known by its id, and its text is not`);
        // The id is a generated one, and the text may be another.
        if (!answer.compared) return this.history.recordRefused(operation);
        // A trimmed entry was committed, so it is as safe as one that a majority has acknowledged.
        this.history.recordAcknowledged(operation, { seq: answer.seq, isSafe: true });
        return attempt.acknowledged?.();
      case 'refused':
        // This attempt is in no log. A `stored: 'unknown'` in the answer refers to earlier attempts.
        this.history.recordRefused(operation);
        return this.retry(attempt, timeoutMs);
      case 'wrong-expected-seq':
      case 'wrong-expected-version':
      case 'position-ahead':
        return answer.stored === 'unknown' ? this.history.recordUnknown() : this.history.recordRefused(operation);
      case 'id-conflict':
      case 'id-reserved':
        if (answer.outcome === 'id-conflict' && answer.removed === true && hasErasure(process))
          return this.history.recordRefused(operation);
        if (!attempt.ids.some((id) => id !== null && this.sharedIds.has(id)))
          throw new Violation('S5', `${operation.texts[0]} is told ${answer.outcome}, and no other text has its id`);
        return this.history.recordRefused(operation);
      case 'unsatisfiable':
      // Some ids are in the log, as when a crash has lost the rest of an earlier bulk append.
      case 'ids-known':
      case 'too-large':
        return this.history.recordRefused(operation);
      case 'unresolved':
        this.history.recordUnknown();
        return this.retry(attempt, timeoutMs);
      case 'unreadable':
      case 'too-many-streams':
      case 'lone-surrogate':
      case 'no-such-entry':
        throw new BrokenInvariant(`${process.node} answers an append with ${answer.outcome}`);
    }
  }

  /** Reads an acknowledged entry at a random node, as someone would who has been told of the entry. */
  private readBack({ operation, process }: Attempt, seq: number): void {
    const { masters, secondaries } = this.world.options;
    const node = this.random.pick([...masters, ...secondaries]);
    this.readers.expect(node, { seq, text: operation.texts.at(-1) ?? '', log: process.machine.view.outline.identity });
  }

  /**
   * Retries the append after a pause. An append without ids is not retried, because that could store it
   * twice.
   */
  private retry(attempt: Attempt, timeoutMs: number | null): void {
    if (attempt.triesLeft === 0 || attempt.ids[0] === null || this.isOver) return;
    this.world.timeline.after(1 + this.random.below(400), () => {
      const process = this.someMaster();
      if (process !== null) this.attempt({ ...attempt, process, triesLeft: attempt.triesLeft - 1 }, timeoutMs);
    });
  }

  private someMaster(): MasterProcess | null {
    const up = this.world.options.masters.map((node) => this.world.masterOf(node)).filter((master) => master !== null);
    if (up.length === 0) return null;
    const leader = up.find(({ machine }) => machine.view.phaseName === 'leader');
    return leader !== undefined && this.random.chance(0.8) ? leader : this.random.pick(up);
  }

  private newText(paddedShare = 0.1): string {
    this.textCount += 1;
    const padding = this.random.chance(paddedShare) ? '.'.repeat(this.random.below(800)) : '';
    return `a${this.textCount}-${this.random.hex(3)}${padding}`;
  }
}

/** After an erasure, a master may be unable to tell a retry from another text with the same id. */
function hasErasure({ shown }: MasterProcess): boolean {
  return shown.outline.erasureAt() > 0;
}

function entriesOf({ operation: { texts, lines }, ids }: Attempt): NewEntry[] {
  return texts.map((message, at) => ({ message, id: ids[at] ?? null, ...lines[at] }));
}

/**
 * Returns the answer for the append at position `at`, given the answer that `count` separate appends share.
 */
function answerOf(answer: AppendAnswer, at: number, count: number): AppendAnswer {
  if (answer.outcome !== 'acknowledged') return answer;
  return { ...answer, first: answer.first + at, seq: answer.seq - count + 1 + at };
}
