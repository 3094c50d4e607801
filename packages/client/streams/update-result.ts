/**
 * Forms the result of an update, whose states include the entries that it has appended.
 *
 * Without `start`, a synchronous `evolve` gets those entries when the states are first accessed, so a
 * program that never asks for them sees no further call of it. A failure to fold is thrown by that access,
 * because an update that is stored must not reject.
 */
import type { BulkReceipt, Entry } from '../answers';
import { heldAt, heldOf } from '../append/holds';
import type { NewEntry } from '../append/pending-append';
import { RlogError } from '../errors';
import { isThenable, mapInOrder } from '../values/awaitable';
import { withWriter } from '../writer-header';
import { advance, type Bounds, type Fold, type Folds } from './folds';
import type { Snapshot } from './snapshot';

export interface UpdateSummary {
  /** Null when `decide` returned nothing, or the id was found in the log. */
  readonly receipt: BulkReceipt | null;
  /** An earlier call or attempt had stored this update. */
  readonly repeated: boolean;
  readonly conflicts: number;
}

export interface UpdateResult<State = unknown, Stream extends string = string> extends UpdateSummary {
  /** Of each of `streams`, after the update. Accessing it throws if `evolve` fails on the update's own entries. */
  readonly states: { readonly [Name in Stream]: State };
  readonly versions: { readonly [Name in Stream]: number };
  /** The states and versions in the form of `start`. */
  readonly snapshots: { readonly [Name in Stream]: Snapshot<State> };
}

/** The result of an update whose entries, if any, were read like all others. */
export function resultOf<State>(summary: UpdateSummary, folds: Folds<State>): UpdateResult<State> {
  return withStates(summary, folds, () => undefined);
}

/** The result of an update that is stored, though its streams could not be folded up to it. */
export function unfoldedResult<State>(summary: UpdateSummary, cause: unknown): UpdateResult<State> {
  const get = (): never => {
    throw unfoldedError(cause);
  };
  const members = { states: { get }, versions: { get }, snapshots: { get } };
  return Object.defineProperties({ ...summary }, members) as UpdateResult<State>;
}

interface Appended<State> {
  readonly entries: readonly NewEntry[];
  readonly folds: Folds<State>;
  readonly bounds: Bounds;
}

/** The result of an update that has just appended `entries`. Never rejects. */
export async function appendedResult<State>(
  summary: UpdateSummary & { readonly receipt: BulkReceipt },
  { entries, folds, bounds }: Appended<State>,
): Promise<UpdateResult<State>> {
  const { receipt } = summary;
  const { decode, evolve, keepsStates } = folds.folding;
  const last = { seq: receipt.last, epoch: receipt.epoch };
  const token = receipt.token ?? heldAt(last, heldOf(folds.token ?? ''))?.text ?? folds.token;
  const byStream = new Map(folds.all.map((fold) => [fold.stream, fold]));
  const own = entries.flatMap((entry, at) => {
    const fold = byStream.get(entry.stream ?? '');
    if (fold === undefined) return [];
    fold.version += 1;
    fold.token = token;
    return [{ fold, entry: storedEntry(entry, { at, version: fold.version }, receipt) }];
  });
  const pending: { fold: Fold<State>; entry: Entry }[] = [];
  let finish = (): void => {
    for (const { fold, entry } of pending) {
      const next = evolve(fold.state, entry);
      if (!isThenable(next)) advance(fold, next, entry.version ?? 0);
      else refusePromise(next);
    }
  };
  try {
    const decoding = mapInOrder(own, ({ entry }) => decode(entry));
    const decoded = isThenable(decoding) ? await bounds.callback(decoding) : decoding;
    for (const [at, { fold }] of own.entries()) pending.push({ fold, entry: guarded(decoded[at] as Entry) });
    if (folds.isAsync || keepsStates)
      for (const { fold, entry } of pending.splice(0)) {
        const next = evolve(fold.state, entry);
        advance(fold, isThenable(next) ? await bounds.callback(next) : next, entry.version ?? 0);
      }
  } catch (error) {
    finish = () => {
      throw error;
    };
  }
  return withStates(summary, folds, finish);
}

/** @param finish brings the states up to their versions; it is called at most once */
function withStates<State>(summary: UpdateSummary, folds: Folds<State>, finish: () => void): UpdateResult<State> {
  const byStream = <T>(pick: (fold: Fold<State>) => T): Record<string, T> =>
    Object.fromEntries(folds.all.map((fold) => [fold.stream, pick(fold)]));
  let outcome: Pick<UpdateResult<State>, 'states' | 'snapshots'> | RlogError | undefined;
  const folded = (): Exclude<typeof outcome, RlogError | undefined> => {
    try {
      if (outcome === undefined) {
        finish();
        const snapshots = byStream(({ state, version, token }) => ({ state, version, token }));
        outcome = { states: byStream(({ state }) => state), snapshots };
      }
    } catch (cause) {
      outcome = unfoldedError(cause);
    }
    if (outcome instanceof RlogError) throw outcome;
    return outcome;
  };
  const versions = byStream(({ version }) => version);
  const result = {
    ...summary,
    versions,
    get states() {
      return folded().states;
    },
    get snapshots() {
      return folded().snapshots;
    },
  };
  // A program that logs or sends its result, and has not asked for the states, must not expose them.
  const toJSON = { value: () => ({ ...summary, versions }) };
  return folds.folding.keepsStates ? result : Object.defineProperties(result, { toJSON });
}

/** The entry as a node will send it. */
function storedEntry(entry: NewEntry, place: { at: number; version: number }, receipt: BulkReceipt): Entry {
  const { id, stream, type, position, message } = entry;
  const { first, count, epoch, ts, writer } = receipt;
  const headers = writer === undefined ? entry.headers : withWriter(entry.headers, writer);
  const part = count > 1 ? [place.at + 1, count] : undefined;
  const fields = {
    seq: first + place.at,
    epoch,
    id,
    ts,
    part,
    stream,
    version: place.version,
    type,
    headers,
    position,
  };
  return Object.assign(JSON.parse(JSON.stringify(fields)) as Entry, { message });
}

/** A master of an earlier release does not tell the time of a bulk append, and a guess would falsify the state. */
function guarded(entry: Entry): Entry {
  const get = (): never => {
    throw new Error('this master does not tell the ts of an append; upgrade it');
  };
  return entry.ts === undefined ? Object.defineProperty(entry, 'ts', { get }) : entry;
}

function refusePromise(pending: PromiseLike<unknown>): never {
  pending.then(undefined, () => undefined);
  throw new TypeError('evolve returned a promise; declare it as an async function, or pass start');
}

function unfoldedError(cause: unknown): RlogError {
  return new RlogError(`the update is stored, but its states are unknown: ${String(cause)}`, true, { cause });
}
