/**
 * The clients of a run: they append with every w, with and without ids, alone, in bulk and several
 * that share an event; give up, leave, try again at whichever master answers. One in a while two of
 * them use the same id at once, one asks for another text under an id that was used before, and one
 * for an id that a master will give. In some runs they expect a head, two of them the same one at
 * once. A client that never gives up waits for ever: it must be answered in the end. In some runs
 * linearizable reads are asked of any master, which may have been replaced and not know it.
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
  /** Null: appended whatever the head is. */
  readonly expectedSeq: number | null;
  readonly acknowledged?: (() => void) | undefined;
}

/** Ids of which one may be used for another text. */
const RECENT_IDS = 20;

interface ClientWishes {
  readonly count: number;
  readonly thinkMs: number;
  /** Whatever is acknowledged stays, with any w. */
  readonly keepsAll: boolean;
  /** The log is forced in the end, after which no read and no expected head is judged. */
  readonly isForced: boolean;
}

export class Clients {
  /** Attempts without an answer. */
  readonly open = new Set<Attempt>();
  private isOver = false;
  private texts = 0;
  /** In some runs, drawn apart, several appends at once share an event instead of being one. */
  private readonly isSharing: boolean;
  /** Draws the heads that appends expect. */
  private readonly expecting: SeededRandom;
  /** In some runs, drawn apart, appends expect a head. */
  private readonly isExpecting: boolean;
  /** In some runs, drawn apart, clients make linearizable reads. */
  private readonly reading: SeededRandom;
  private readonly isReading: boolean;
  /** Ids that were used lately. */
  private readonly recentIds: string[] = [];
  /** Ids under which more than one text was asked for. */
  private readonly sharedIds = new Set<string>();

  constructor(
    private readonly world: World,
    private readonly history: History,
    private readonly readers: Readers,
    private readonly random: SeededRandom,
    private readonly wishes: ClientWishes,
  ) {
    this.isSharing = random.split('sharing').chance(0.3);
    this.expecting = random.split('expecting');
    this.isExpecting = !wishes.isForced && this.expecting.chance(0.3);
    this.reading = random.split('linearizable');
    this.isReading = !wishes.isForced && this.reading.chance(0.3);
  }

  start(): void {
    for (let client = 0; client < this.wishes.count; client += 1) this.think();
  }

  /** Nobody begins anything new; who waits goes on to. */
  stop(): void {
    this.isOver = true;
  }

  /**
   * One append that has to succeed: at a healthy cluster.
   * @param sizes the least length of each of its texts
   */
  appendOnce(process: MasterProcess, writeConcern: WriteConcern, acknowledged?: () => void, sizes = [0]): void {
    const operation = this.history.begin(sizes.map((size) => this.text().padEnd(size, '.')));
    const ids = sizes.map(() => null);
    this.attempt({ operation, ids, writeConcern, process, triesLeft: 0, expectedSeq: null, acknowledged }, null);
  }

  /** An atomic append to streams. With `acknowledged` it waits for a majority, and then calls that. */
  appendUnit(lines: readonly Line[], acknowledged?: () => void): void {
    this.appendUnits([lines], acknowledged);
  }

  /** Separate appends to streams that share an event. */
  appendEach(lines: readonly Line[]): void {
    this.appendUnits(lines.map((line) => [line]));
  }

  private appendUnits(units: readonly (readonly Line[])[], acknowledged?: () => void): void {
    const process = this.someMaster();
    if (process === null) return;
    const writeConcern = acknowledged === undefined ? this.drawConcern() : 'majority';
    const attempts = units.map((lines): Attempt => {
      const operation = this.history.begin(
        lines.map(() => this.text(0.5)),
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

  private think(): void {
    this.world.timeline.after(1 + this.random.below(2 * this.wishes.thinkMs), () => {
      if (this.isOver) return;
      if (this.isReading) this.readLast();
      this.append();
      this.think();
    });
  }

  private append(): void {
    const process = this.someMaster();
    if (process === null) return;
    const count = this.random.chance(0.1) ? this.random.between(2, 4) : 1;
    const texts = Array.from({ length: count }, () => this.text());
    const isSeparate = count > 1 && this.isSharing;
    const hasIds = this.random.chance(0.5);
    const takenId = this.random.chance(0.05) ? this.takenId(process) : null;
    const ids = hasIds ? texts.map((text) => this.ownId(text)) : texts.map(() => null);
    if (takenId !== null) ids[this.random.below(count)] = takenId;
    const expectedSeq = isSeparate ? null : this.expectation(process);
    const asked = { ids, writeConcern: this.drawConcern(), process, triesLeft: this.random.below(5), expectedSeq };
    const timeoutMs = this.random.chance(0.6) ? this.random.between(20, 3_000) : null;
    const begun = (some: readonly string[], first: number): Attempt => ({
      operation: this.history.begin(some, expectedSeq),
      ...asked,
      ids: ids.slice(first, first + some.length),
    });
    const attempts = isSeparate ? texts.map((text, at) => begun([text], at)) : [begun(texts, 0)];
    this.attemptAll(attempts, timeoutMs);
    if (hasIds && this.random.chance(0.1)) this.attemptAll(attempts, timeoutMs);
    if (expectedSeq !== null && this.expecting.chance(0.5)) this.attempt(this.rivalOf(asked), timeoutMs);
  }

  private readLast(): void {
    const up = this.world.options.masters.flatMap((node) => this.world.masterOf(node) ?? []);
    if (up.length === 0 || !this.reading.chance(0.5)) return;
    const process = this.reading.pick(up);
    const floor = this.history.beginRead();
    process.enter(() =>
      process.read((answer) => {
        if (answer.outcome === 'confirmed') this.history.endRead(floor, answer.head);
      }),
    );
  }

  /** The head that a reader sees there, and now and then another one. */
  private expectation({ machine }: MasterProcess): number | null {
    if (!this.isExpecting || !this.expecting.chance(0.3)) return null;
    return Math.max(0, machine.view.head + (this.expecting.chance(0.1) ? this.expecting.between(-1, 1) : 0));
  }

  /** Another append that expects the same head. */
  private rivalOf(asked: Omit<Attempt, 'operation'>): Attempt {
    return { operation: this.history.begin([this.text()], asked.expectedSeq), ...asked, ids: [null] };
  }

  private ownId(text: string): string {
    const id = `id-${text.slice(0, 12)}`;
    this.recentIds.push(id);
    if (this.recentIds.length > RECENT_IDS) this.recentIds.shift();
    return id;
  }

  /** An id of another text, or one that the master has given, or will give soon. */
  private takenId({ machine }: MasterProcess): string {
    const seq = machine.view.outline.lastSeq + this.random.between(-2, 3);
    const given = generatedId(machine.view.epoch.reign, Math.max(seq, 1));
    const id = this.random.chance(0.5) ? given : (this.recentIds[this.random.below(RECENT_IDS)] ?? given);
    this.sharedIds.add(id);
    return id;
  }

  private drawConcern(): WriteConcern {
    const nodes = this.world.options.secondaries.length + 1;
    const roll = this.random.next();
    if (roll < 0.4) return 'majority';
    if (roll < 0.5) return 'all';
    return this.random.between(1, nodes + (roll > 0.98 ? 1 : 0));
  }

  private attempt(attempt: Attempt, timeoutMs: number | null): void {
    const { operation, writeConcern, process, expectedSeq } = attempt;
    if (!process.isAlive) return this.again(attempt, timeoutMs);
    this.history.try(operation);
    this.open.add(attempt);
    const entries = entriesOf(attempt);
    const check = this.rejectionCheck(attempt);
    const request = process.append({ entries, writeConcern, expectedSeq }, (answer) => {
      if (!this.open.delete(attempt)) return;
      check(answer);
      this.take(attempt, answer, timeoutMs);
    });
    if (timeoutMs !== null) this.bound([attempt], { request, timeoutMs });
  }

  /** Several share an event, as lines of one request do; those that the core does not take follow. */
  private attemptAll(attempts: readonly Attempt[], timeoutMs: number | null): void {
    const [first] = attempts as readonly [Attempt];
    const { process, writeConcern } = first;
    if (attempts.length === 1) return this.attempt(first, timeoutMs);
    const entries = attempts.flatMap(entriesOf);
    for (const attempt of attempts) {
      this.history.try(attempt.operation);
      this.open.add(attempt);
    }
    const taken = [...attempts];
    const check = this.rejectionCheck(first);
    const onOutcome = (answer: AppendAnswer): void => {
      check(answer);
      for (const [at, attempt] of taken.entries())
        if (this.open.delete(attempt)) this.take(attempt, answerOf(answer, at, taken.length), timeoutMs);
    };
    const request = process.append({ entries, writeConcern, separate: true }, onOutcome, (count) =>
      taken.splice(count),
    );
    if (timeoutMs !== null) this.bound(taken, { request, timeoutMs });
    const rest = attempts.slice(taken.length).filter((attempt) => this.open.delete(attempt));
    for (const { operation } of rest) this.history.recordRefused(operation);
    if (rest.length > 0) this.attemptAll(rest, timeoutMs);
  }

  /** An unmet condition is a linearizable read that begins now. */
  private rejectionCheck({ operation, process }: Attempt): (answer: AppendAnswer) => void {
    const { view } = process.machine;
    const { commit, truncations } = view;
    const isUpgraded = view.outline.formatIndex !== null;
    const floor = this.history.beginRead();
    return (answer) => {
      if (!isUnmetCondition(answer)) return;
      if (view.truncations === truncations) checkRejection(operation, answer, process, { commit, isUpgraded });
      if (!this.wishes.isForced && this.world.options.quorumAppend) this.history.endRead(floor, view.lastSeq);
    };
  }

  private bound(attempts: readonly Attempt[], { request, timeoutMs }: { request: number; timeoutMs: number }): void {
    const why = this.random.chance(0.2) ? 'gone' : 'timeout';
    this.world.timeline.after(timeoutMs, () => {
      const open = attempts.filter((attempt) => this.open.has(attempt));
      const [{ process }] = attempts as readonly [Attempt];
      if (open.length === 0) return;
      if (why === 'gone') for (const attempt of open) this.open.delete(attempt);
      process.enter(() => process.giveUp(request, why));
      if (why === 'gone') for (const attempt of open) this.again(attempt, timeoutMs);
    });
  }

  /** Its process has ended: what became of it is not known. */
  lost(process: MasterProcess): void {
    for (const attempt of [...this.open]) {
      if (attempt.process !== process) continue;
      this.open.delete(attempt);
      this.history.recordUnknown();
      this.again(attempt, null);
    }
  }

  private take(attempt: Attempt, answer: AppendAnswer, timeoutMs: number | null): void {
    const { operation, process } = attempt;
    switch (answer.outcome) {
      case 'acknowledged': {
        if (answer.first !== answer.seq - operation.texts.length + 1)
          throw new Violation('S5', `${operation.texts.length} entries are acknowledged from ${answer.first} on`);
        if (attempt.writeConcern === 'majority' && answer.seq > process.machine.view.commit)
          throw new Violation('S4', `${answer.seq} is acknowledged by a majority before it is committed`);
        const isSafe = answer.w >= majority(process.machine.view.members.length + 1);
        const { reign } = process.machine.view.epoch;
        this.history.recordAcknowledged(operation, { seq: answer.seq, isSafe: isSafe || this.wishes.keepsAll, reign });
        if (isSafe && this.random.chance(0.2)) this.read(attempt, answer.seq);
        return attempt.acknowledged?.();
      }
      case 'trimmed':
        if (!answer.compared && !attempt.ids.some((id) => id !== null && this.sharedIds.has(id)))
          throw new Violation('S5', `${operation.texts[0]} is known by its id, and its text is not`);
        // It was committed, so it survives as what was acknowledged by a majority does.
        this.history.recordAcknowledged(operation, { seq: answer.seq, isSafe: true });
        return attempt.acknowledged?.();
      case 'refused':
        // `stored: 'unknown'` speaks of earlier attempts; this one is in no log.
        this.history.recordRefused(operation);
        return this.again(attempt, timeoutMs);
      case 'wrong-expected-seq':
      case 'wrong-expected-version':
      case 'position-ahead':
      case 'not-upgraded':
        return answer.stored === 'unknown' ? this.history.recordUnknown() : this.history.recordRefused(operation);
      case 'id-conflict':
      case 'id-reserved':
        if (!attempt.ids.some((id) => id !== null && this.sharedIds.has(id)))
          throw new Violation('S5', `${operation.texts[0]} is told ${answer.outcome}, and no other text has its id`);
        return this.history.recordRefused(operation);
      case 'unsatisfiable':
      // Of a bulk append a part is there, and the rest went with a crash.
      case 'ids-known':
      case 'too-large':
        return this.history.recordRefused(operation);
      case 'unresolved':
        this.history.recordUnknown();
        return this.again(attempt, timeoutMs);
      case 'unreadable':
      case 'too-many-streams':
      case 'no-such-entry':
        throw new BrokenInvariant(`${process.node} answers an append with ${answer.outcome}`);
    }
  }

  /** Somebody who was told of the entry reads it at any node. */
  private read({ operation, process }: Attempt, seq: number): void {
    const { masters, secondaries } = this.world.options;
    const node = this.random.pick([...masters, ...secondaries]);
    this.readers.expect(node, { seq, text: operation.texts.at(-1) ?? '', log: process.machine.view.outline.identity });
  }

  /** With the same ids it is the same append; without, it would be another one, so it ends here. */
  private again(attempt: Attempt, timeoutMs: number | null): void {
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

  private text(paddedShare = 0.1): string {
    this.texts += 1;
    const padding = this.random.chance(paddedShare) ? '.'.repeat(this.random.below(800)) : '';
    return `a${this.texts}-${this.random.hex(3)}${padding}`;
  }
}

function entriesOf({ operation: { texts, lines }, ids }: Attempt): NewEntry[] {
  return texts.map((message, at) => ({ message, id: ids[at] ?? null, ...lines[at] }));
}

/** What an answer to `count` appends says to the one at `at`. */
function answerOf(answer: AppendAnswer, at: number, count: number): AppendAnswer {
  if (answer.outcome !== 'acknowledged') return answer;
  return { ...answer, first: answer.first + at, seq: answer.seq - count + 1 + at };
}
