/**
 * The beginning of a log is given up: a master appends a trim, the master's disk learns that it is
 * committed, and each node drops the records when it gets to it.
 */
import { type Shape, type Step, step } from '../shape';
import { node, type State, withNode } from '../state';
import type { Leaderships } from './leaderships';

export class Trims {
  constructor(
    private readonly shape: Shape,
    private readonly leaderships: Leaderships,
  ) {}

  addSteps(state: State, steps: Step[]): void {
    for (const [at, name] of this.shape.names.entries()) {
      const add = (what: string, next: State | null) => {
        if (next !== null) steps.push(step(`${name} ${what}`, next));
      };
      add('trims the log', this.trim(state, at));
      add('saves its commit index', this.save(state, at));
      add('drops what is trimmed', this.drop(state, at));
    }
  }

  /** Gives up all that is committed: nobody waits for it any more. */
  trim(state: State, at: number): State | null {
    const { leadership, log } = node(state, at);
    if (leadership === null || leadership.commit < leadership.opening || leadership.commit <= log.trimmed) return null;
    if (log.path.filter(({ record }) => record?.trims !== undefined).length >= this.shape.setup.most.trims) return null;
    const { epoch, id } = leadership;
    const longer = log.append({ epoch, reign: id, entry: 0, configuration: null, trims: leadership.commit });
    return this.leaderships.advance(withNode(state, at, { log: longer }), at);
  }

  /** A master's commit index is in memory first. */
  save(state: State, at: number): State | null {
    const { leadership, commit } = node(state, at);
    return leadership === null || leadership.commit <= commit
      ? null
      : withNode(state, at, { commit: leadership.commit });
  }

  drop(state: State, at: number): State | null {
    const own = node(state, at);
    const base = this.shape.rules.dropsUpTo(own);
    return base <= own.base ? null : withNode(state, at, { base });
  }
}
