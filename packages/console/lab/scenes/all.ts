/** The scenes of the lab, in the order in which they teach. */
import { QUORUM, SPLIT_BRAIN, TAKEOVER } from './elections';
import { FIGURE_8 } from './figure-8';
import { HEARTBEATS } from './heartbeats';
import { GAP, REJOIN, WIPED_DISK } from './missed-entries';
import { RETRY } from './retry';
import type { Scene } from './scene';
import { BLOCKING, CONCERNS, SELF_CHECK } from './write-concerns';

export const SCENES: readonly Scene[] = [
  BLOCKING,
  CONCERNS,
  RETRY,
  GAP,
  SELF_CHECK,
  HEARTBEATS,
  QUORUM,
  REJOIN,
  WIPED_DISK,
  TAKEOVER,
  SPLIT_BRAIN,
  FIGURE_8,
];
