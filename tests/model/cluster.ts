/**
 * What can happen at the border of a log's life, one step at a time: `successors` lists every next
 * state, each with words that say what happened.
 *
 * Every action names who takes part. Commit and acknowledgements follow at once from what the nodes
 * hold; that a master has not heard an ack yet is the state in which the node has not taken the
 * record.
 */

import type { Rules } from './rules';
import type { Setup } from './setups';
import { Shape, type Step } from './shape';
import { blankFolder, node, type State } from './state';
import { accidents } from './steps/accidents';
import { Candidates } from './steps/candidates';
import { Leaderships } from './steps/leaderships';
import { Trims } from './steps/trims';

export class Cluster extends Shape {
  readonly leaderships: Leaderships;
  readonly candidates: Candidates;
  readonly trims: Trims;

  constructor(setup: Setup, rules: Rules) {
    super(setup, rules);
    this.leaderships = new Leaderships(this);
    this.candidates = new Candidates(this, this.leaderships);
    this.trims = new Trims(this, this.leaderships);
  }

  start(): State {
    return {
      nodes: this.names.map(() => ({ ...blankFolder('0'), life: 0, leadership: null })),
      brokerKnows: false,
      acked: [],
      entries: 0,
      flags: 0,
      lost: 0,
      losses: 0,
      grownUp: [],
      trims: [],
      shelf: null,
    };
  }

  successors(state: State): Step[] {
    const steps: Step[] = [];
    for (let at = 0; at < this.masters; at += 1) {
      const master = node(state, at).leadership === null ? this.candidates : this.leaderships;
      master.addSteps(state, at, steps);
    }
    if (this.setup.most.trims > 0) this.trims.addSteps(state, steps);
    return [...steps, ...accidents(this, state)];
  }
}
