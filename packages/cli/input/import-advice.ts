/** Builds the advice that tells the user how to continue after `rlog import` has failed. */
import { isRefusal, type RlogError } from '#client/errors';
import { rerunAdvice } from '../command-line/rerun';
import { InputError, type Remedy } from './input-error';
import { requestBytes } from './pending-unit';
import type { InputUnit } from './produce';

export interface ImportRun {
  readonly args: readonly string[];
  readonly isPiped: boolean;
  /** The source of the ids: the export itself, the field that `--id-field` names, or a hash of the input. */
  readonly ids: 'export' | 'field' | 'hash';
  /**
   * Whether a command that continues this run needs `--resume`. It must be false while the events that the
   * log has could be those of another file, because that command would lose them.
   */
  readonly needsResume: boolean;
}

/** The flags that apply only to exports, and cannot be combined with `--raw`. */
export const EXPORT_FLAGS = ['--drop-positions', '--drop-unknown', '--renumber', '--allow-partial'] as const;

const SKIPS = 'it skips the entries that are stored';
const TOO_LARGE = 'Raise MAX_MESSAGE_BYTES and the limit of any proxy, or remove that event';

/**
 * The advice after an id conflict, by the source of the ids. `removed` applies instead if the entry that has
 * the id was trimmed or erased.
 */
const ID_CONFLICT = {
  export:
    'If the log has the same event in another form, remove its line from the input. Only if it is a different event, give it another "id". Then run the import again.',
  field:
    'If the input uses the id twice, correct it and run the import again. If an earlier import stored this event, use the same field options; if the id is from another source, import the events from this one on with a new --id-prefix.',
  hash: 'An earlier import stored this event with another stream or type. Use the same field options and --resume to continue it, or a new --id-prefix to store all events again, also erased ones.',
  removed: 'If an earlier import stored it, use the same options, or import only the events that are new since then.',
};

export function importAdvice(error: RlogError, unit: InputUnit | undefined, run: ImportRun): string {
  const rerun = (lead: string, withoutResume: string): string =>
    run.needsResume ? adviceOf({ lead, options: [] }, run) : withoutResume;
  if (error instanceof InputError)
    return error.remedy === undefined
      ? rerun('Fix that. To continue', `Fix that and run the import again: ${SKIPS}.`)
      : adviceOf(error.remedy, run);
  if (isRefusal(error, 'wrong-expected-version')) {
    const lead = 'The stream has other entries in this log, or the input lacks earlier ones. To accept new versions';
    return adviceOf({ lead, options: ['--renumber'] }, run);
  }
  if (isRefusal(error, 'too-large') && unit !== undefined)
    return run.ids === 'export'
      ? `With ids, this append takes ${requestBytes(unit)} bytes. It must fit MAX_BODY_BYTES, and each message MAX_MESSAGE_BYTES: give this log the limits of the source, check those of any proxy, and run the import again.`
      : rerun(`${TOO_LARGE}. To continue`, `${TOO_LARGE}, and run the import again.`);
  if (isRefusal(error, 'id-conflict')) return ID_CONFLICT[error.problem.removed === true ? 'removed' : run.ids];
  // `ids-known` means that the log already has some of the append's ids, but not all.
  if (isRefusal(error, 'ids-known'))
    return 'This log holds only some entries of that atomic append. To add the others separately, remove "part" from its lines.';
  // `ids-expired` means that an id of the append looks new although a later one is known. An earlier import
  // may have stored the whole append, because ID_RETENTION expires the oldest ids first.
  if (isRefusal(error, 'ids-expired')) {
    // The error message may name a longer range of lines that "may be in the log too". That range includes
    // later appends, which may not be stored and must stay in the input. So the advice names the last line of
    // this append.
    const end = unit === undefined ? '' : `, up to and including the entry on line ${unit.at(-1)?.line}`;
    return `If an earlier import stored that atomic append, remove its lines and all before them from the input${end}.`;
  }
  return rerun('To continue', `Running the import again is safe: ${SKIPS}.`);
}

/**
 * Returns advice to repeat the command with the remedy's options. They are inserted before any `--`, and
 * replace an earlier value of the same option.
 */
function adviceOf({ lead, options }: Remedy, { args, isPiped, needsResume }: ImportRun): string {
  const incompatible: readonly string[] = ['--resume', ...(options.includes('--raw') ? EXPORT_FLAGS : [])];
  // Under a new prefix, the events that the log has would be those of yet another file.
  const resume = needsResume && !options.includes('--id-prefix') ? ['--resume'] : [];
  const [replaced] = options.length === 2 ? options : [];
  const isReplaced = (arg: string, at: number): boolean =>
    replaced !== undefined && (arg.split('=')[0] === replaced || args[at - 1] === replaced);
  const kept = args.filter((arg, at) => !incompatible.includes(arg) && !isReplaced(arg, at));
  const end = kept.includes('--') ? kept.indexOf('--') : kept.length;
  return rerunAdvice({
    lead: `${lead}, ${isPiped ? 'pipe the same input to' : 'run'}`,
    command: 'rlog import',
    args: [...kept.slice(0, end), ...options, ...resume, ...kept.slice(end)],
  });
}
