/**
 * Defines the faults that can be injected into a secondary, and their limits. Each rate is a probability from
 * 0 to 1. injector.ts applies the faults, except for `paused`, which the state machine handles.
 */
import { z } from 'zod';
import { DURATION_MS_MAX } from '#process/node-settings';

export interface FaultSettings {
  /** The delay before a batch is appended. */
  readonly delayMs: number;
  /** The probability of an internal error after the append of a batch, before its ack. */
  readonly failRate: number;
  /** The probability that a batch is lost on arrival. */
  readonly dropRate: number;
  /** The probability that a batch is delivered twice. */
  readonly duplicateRate: number;
  /** The probability that later batches overtake a batch. */
  readonly reorderRate: number;
  /** If true, the node consumes no entries, but still sends heartbeats. */
  readonly paused: boolean;
}

export const NO_FAULTS: FaultSettings = Object.freeze({
  delayMs: 0,
  failRate: 0,
  dropRate: 0,
  duplicateRate: 0,
  reorderRate: 0,
  paused: false,
});

const DELAY_RULE = `must be a whole number from 0 to ${DURATION_MS_MAX}`;
const RATE_RULE = 'must be a number from 0 to 1';
const rate = z.number({ error: RATE_RULE }).min(0, RATE_RULE).max(1, RATE_RULE).optional();

/** The body of `PUT /faults`, which may have any subset of the settings. */
export const faultChangeSchema = z.strictObject(
  {
    delayMs: z
      .number({ error: DELAY_RULE })
      .int(DELAY_RULE)
      .min(0, DELAY_RULE)
      .max(DURATION_MS_MAX, DELAY_RULE)
      .optional(),
    failRate: rate,
    dropRate: rate,
    duplicateRate: rate,
    reorderRate: rate,
    paused: z.boolean({ error: 'must be true or false' }).optional(),
  },
  { error: 'must be a JSON object' },
);

/** The settings to change. An absent or undefined setting keeps its value. */
export type FaultChange = { readonly [Name in keyof FaultSettings]?: FaultSettings[Name] | undefined };
