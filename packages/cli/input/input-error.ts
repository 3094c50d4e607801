/** Defines the error for bad input. */
import { RlogError } from '#client/errors';

/** A suggestion to run the same command again with further options, with which it accepts the input. */
export interface Remedy {
  /** The start of the advice. Words such as ", run: COMMAND" follow it. */
  readonly lead: string;
  readonly options: readonly string[];
}

/** A fault in the input. `fault` continues the sentence "line N …". */
export class InputError extends RlogError {
  constructor(
    readonly line: number,
    fault: string,
    readonly remedy?: Remedy,
  ) {
    super(`line ${line} ${fault}`, false);
  }
}

/** An input that begins like an earlier one (shared-beginning.ts). The import has added nothing of it. */
export class AmbiguousInput extends InputError {}
