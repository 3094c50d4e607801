/** Defines what one repetition of a measurement on three hosts yields. */

/** The longest time without an ack while the fault lasts, and from its end on. */
export interface OutageSample {
  readonly downMs: number;
  readonly backMs: number;
}

/** The time until the next write succeeds. */
export interface HangSample {
  readonly ownMs: number;
  readonly etcdMs: number;
  readonly etcdVersion: string;
}

export interface OverloadSample {
  readonly elections: number;
  readonly minutes: number;
  readonly entries: number;
  readonly bulks: number;
  readonly failedCalls: number;
}

export type Sample = OutageSample | HangSample | OverloadSample;
