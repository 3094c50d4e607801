/**
 * Checks a consumer's work in the final log (rule C1 in README.md), for the simulation and the chaos run. The
 * consumer writes one output for each input. An output has the headers `input` (the seq of the input) and
 * `instance` (the instance of the consumer that wrote it).
 */
import type { Entry } from '#protocol/entry';

export interface ConsumerStreams {
  readonly name: string;
  readonly input: string;
  readonly output: string;
}

/** Returns the last position that the consumer `name` has stored in the log, or 0 if it has stored none. */
export function positionOf(log: readonly Entry[], name: string): number {
  return log.filter(({ stream, position }) => stream === name && position !== undefined).at(-1)?.position ?? 0;
}

/**
 * Returns a description of the first fault, or null if there is none. Each input up to the consumer's
 * position must have exactly one output, in order, and no instance may write after another has replaced it.
 */
export function consumptionFault(log: readonly Entry[], { name, input, output }: ConsumerStreams): string | null {
  const position = positionOf(log, name);
  const inputs = log.filter(({ stream, seq }) => stream === input && seq <= position);
  const outputs = log.filter(({ stream }) => stream === output);
  const instances: (string | undefined)[] = [];
  for (const [at, { seq, headers = {} }] of outputs.entries()) {
    const due = inputs[at]?.seq ?? 'none';
    if (headers.input !== `${due}`)
      return `seq ${seq} is the output for ${headers.input}; due at position ${position}: ${due}`;
    if (instances.at(-1) === headers.instance) continue;
    if (instances.includes(headers.instance)) return `seq ${seq} is from the replaced instance ${headers.instance}`;
    instances.push(headers.instance);
  }
  const missed = inputs[outputs.length];
  return missed === undefined ? null : `${name} is at position ${position}, and seq ${missed.seq} has no output`;
}
