import type { Broken } from './invariants';
import type { Rules } from './rules';
import type { Setup } from './setups';
import type { Start } from './steps/starts';

export interface PlantedChange {
  readonly name: string;
  readonly rules: Rules;
  readonly setup: Setup;
  readonly start: Start;
  readonly depth: number;
  /** As for a search: what a force gives up by itself is not looked at. */
  readonly isExcused?: boolean;
  /** What it breaks, and under what circumstances at most: none that the documents except. */
  readonly breaks: Broken['rule'];
  readonly under: Broken['circumstances'];
}
