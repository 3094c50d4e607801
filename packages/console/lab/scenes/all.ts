/** The scenes of the lab, in the order in which they teach. */
import { QUORUM, SPLIT_BRAIN, TAKEOVER } from './elections';
import { FIGURE_8 } from './figure-8';
import { GAP, REJOIN, WIPED_DISK } from './missed-entries';
import type { Scene } from './scene';
import { BLOCKING, CONCERNS } from './write-concerns';

export const SCENES: readonly Scene[] = [
  BLOCKING,
  CONCERNS,
  REJOIN,
  GAP,
  QUORUM,
  TAKEOVER,
  WIPED_DISK,
  SPLIT_BRAIN,
  FIGURE_8,
];
