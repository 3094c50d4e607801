/** Divides the sections of a request with `atomic=false` among events and turns of the event loop. */

import type { NewEntry } from '#protocol/entry';
import type { Check, LineListener, Refused, RequestOrder, Section } from '../core/append';
import { costOf, TURN_COST_MAX } from './turn-queue';

/**
 * The pieces of a section that the core has split, in order: each of `lines` alone, and the runs
 * between them.
 * @param lines ascending, from 1; left out: all
 */
export function piecesOf(section: Section, lines?: readonly number[]): readonly Section[] {
  const { at, entries } = section;
  const ends = lines?.flatMap((line) => [line - 1, line]) ?? entries.keys();
  const pieces: Section[] = [];
  let start = 0;
  for (const end of [...ends, entries.length]) {
    if (end > start) pieces.push({ ...section, at: at + start, entries: entries.slice(start, end) });
    start = end;
  }
  return pieces;
}

/** Splits at most triple the cost of a request. Up to this cost it is never divided. */
const UNDIVIDED_COST_MAX = TURN_COST_MAX / 2;

/** The sections of one request that the core has not been given. It keeps no other. */
export class SectionFeed {
  /** The request has `Rlog-Order`: its successor must not overtake its rest. */
  readonly isOrdered: boolean;
  /** The next one is last. */
  private readonly left: Section[];
  /** Of all sections. */
  readonly cost: number;
  /** Null: the request takes one turn. */
  private order: RequestOrder | null;

  /**
   * A request that is divided has an order, its own or one that no other request shares. So the core
   * appends no line after one that it has refused, or lost with a failed write, in an earlier turn.
   * @param request unique in this process
   */
  constructor(sections: readonly Section[], request: number) {
    const order = sections[0]?.order;
    this.isOrdered = order !== undefined;
    this.left = [...sections].reverse();
    this.cost = sections.reduce((sum, { entries }) => sum + costOf(entries), 0);
    this.order = this.cost > UNDIVIDED_COST_MAX ? (order ?? privateOrder(request)) : null;
  }

  get isDone(): boolean {
    return this.left.length === 0;
  }

  /** The entries and checks of the sections that the next turn submits. */
  get upcoming(): [readonly NewEntry[], readonly Check[]] {
    let [start, cost] = [this.left.length, 0];
    while (start > 0 && cost < TURN_COST_MAX) cost += costOf((this.left[--start] as Section).entries);
    const sections = this.left.slice(start).reverse();
    const entries = ([] as NewEntry[]).concat(...sections.map((section) => section.entries));
    return [entries, sections.flatMap(({ checks = [] }) => checks)];
  }

  /**
   * Submits the sections of one turn, and returns their cost.
   * @param submit returns the pieces of a section that the core has split, which come next
   */
  takeTurn(submit: (section: Section) => readonly Section[]): number {
    const { order } = this;
    let spent = 0;
    while (!this.isDone && (order === null || spent < TURN_COST_MAX)) {
      const section = this.left.pop() as Section;
      spent += costOf(section.entries);
      const pieces = submit(order === null ? section : { ...section, order });
      this.left.push(...[...pieces].reverse());
    }
    if (order !== null) this.order = { ...order, isContinued: true };
    return spent;
  }
}

/** For a request without `Rlog-Order`: a line that its private order refuses gets the refusal that caused it. */
export function withFirstRefusal(lines: LineListener): LineListener {
  let first: Refused | null = null;
  return {
    failed: (error) => lines.failed(error),
    told(at, count, outcome) {
      if (outcome.outcome !== 'refused') return lines.told(at, count, outcome);
      first ??= outcome;
      const { problem, detail, retryAfterS } = outcome.problem === 'out-of-order' ? first : outcome;
      lines.told(at, count, { ...outcome, problem, detail, retryAfterS });
    },
  };
}

/** No client's producer has a name with "#". */
function privateOrder(request: number): RequestOrder {
  return { producer: `#${request}`, request: 1, after: 0, isFailStop: false, follows: null };
}
