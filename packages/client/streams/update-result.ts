/**
 * Builds the result of an update (update.ts), whose states include the entries that the update has appended.
 *
 * Those entries are folded at once if `evolve` is async, or if the caller has passed `start` (`keepsStates`).
 * Otherwise they are folded only when the states are first accessed. A program that never asks for the states
 * thus sees no further call of `evolve`.
 *
 * If folding fails, the access to the states throws. The update itself must not reject, because it is stored.
 */
import type { BulkReceipt, Entry } from '../answers';
import { deriveToken, parseToken } from '../append/holds';
import type { NewEntry } from '../append/pending-append';
import { InvalidValueError, RlogError } from '../errors';
import { isThenable, mapInOrder } from '../values/awaitable';
import { withWriter } from '../writer-header';
import { advance, type Bounds, type Fold, type Folds } from './folds';
import type { Snapshot } from './snapshot';

/** The outcome of an update, without its states. */
export interface UpdateSummary {
  /**
   * The receipt of the append. It is null if `decide` returned nothing, and can be null for a repeated
   * update.
   */
  readonly receipt: BulkReceipt | null;
  /** Whether an earlier call or attempt had already stored this update. */
  readonly repeated: boolean;
  /** The number of conflicts that counted against `attempts`. */
  readonly conflicts: number;
}

/**
 * The result of `update`. `JSON.stringify` omits `states` and `snapshots`, unless the update had the option
 * `start`.
 */
export interface UpdateResult<State = unknown, Stream extends string = string> extends UpdateSummary {
  /**
   * The state of each stream after the update, including the appended entries. Accessing it throws if the
   * update is stored but its entries could not be folded, as when `evolve` fails on them.
   */
  readonly states: { readonly [Name in Stream]: State };
  /**
   * The version of each stream after the update. Accessing it throws if the update was already stored, and
   * the streams could not be read up to its entries.
   */
  readonly versions: { readonly [Name in Stream]: number };
  /**
   * The snapshot of each stream after the update, which you can save and pass as `start` to a later update.
   * Accessing it throws whenever accessing `states` does.
   */
  readonly snapshots: { readonly [Name in Stream]: Snapshot<State> };
}

/**
 * Returns the result of an update that has appended nothing, or whose entries have already been read and
 * folded.
 */
export function resultOf<State>(summary: UpdateSummary, folds: Folds<State>): UpdateResult<State> {
  return withStates(summary, folds, () => undefined);
}

/**
 * Returns the result of an update that is stored, but whose streams could not be folded up to its entries.
 * Accessing its `states`, `versions` or `snapshots` throws.
 */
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

/** Returns the result of an update that has just appended `entries`. Never rejects. */
export async function appendedResult<State>(
  summary: UpdateSummary & { readonly receipt: BulkReceipt },
  { entries, folds, bounds }: Appended<State>,
): Promise<UpdateResult<State>> {
  const { receipt } = summary;
  const { decode, evolve, keepsStates } = folds.folding;
  const last = { seq: receipt.last, epoch: receipt.epoch };
  // The snapshots need a resume token. If the receipt has none, a token is derived from that of the update's
  // read. That works only within one epoch, and if it fails the snapshots keep the read's token.
  const token = receipt.token ?? deriveToken(last, parseToken(folds.token ?? ''))?.text ?? folds.token;
  const byStream = new Map(folds.all.map((fold) => [fold.stream, fold]));
  const toFold = entries.flatMap((entry, at) => {
    const fold = byStream.get(entry.stream ?? '');
    if (fold === undefined) return [];
    fold.version += 1;
    fold.token = token;
    return [{ fold, entry: storedEntry(entry, { at, version: fold.version }, receipt) }];
  });
  const pending: { fold: Fold<State>; entry: Entry }[] = [];
  let foldPending = (): void => {
    for (const { fold, entry } of pending) {
      const next = evolve(fold.state, entry);
      if (!isThenable(next)) advance(fold, next, entry.version ?? 0);
      else refusePromise(next);
    }
  };
  try {
    const decoding = mapInOrder(toFold, ({ entry }) => decode(entry));
    const decoded = isThenable(decoding) ? await bounds.callback(decoding) : decoding;
    for (const [at, { fold }] of toFold.entries()) pending.push({ fold, entry: withGuardedTs(decoded[at] as Entry) });
    if (folds.isAsync || keepsStates)
      for (const { fold, entry } of pending.splice(0)) {
        const next = evolve(fold.state, entry);
        advance(fold, isThenable(next) ? await bounds.callback(next) : next, entry.version ?? 0);
      }
  } catch (error) {
    foldPending = () => {
      throw error;
    };
  }
  return withStates(summary, folds, foldPending);
}

/**
 * Builds a result whose `states` and `snapshots` are computed at their first access.
 * @param foldPending folds the entries that the states still lack. It is called at most once.
 */
function withStates<State>(summary: UpdateSummary, folds: Folds<State>, foldPending: () => void): UpdateResult<State> {
  const byStream = <T>(pick: (fold: Fold<State>) => T): Record<string, T> =>
    Object.fromEntries(folds.all.map((fold) => [fold.stream, pick(fold)]));
  const { foldVersion } = folds.folding;
  const ofFold = foldVersion === undefined ? {} : { foldVersion };
  let outcome: Pick<UpdateResult<State>, 'states' | 'snapshots'> | RlogError | undefined;
  const folded = (): Exclude<typeof outcome, RlogError | undefined> => {
    try {
      if (outcome === undefined) {
        foldPending();
        const snapshots = byStream(({ state, version, token }) => ({ state, version, token, ...ofFold }));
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
  // A program that has not passed `start` may log or send the result as JSON, which must not expose the
  // states.
  const toJSON = { value: () => ({ ...summary, versions }) };
  return folds.folding.keepsStates ? result : Object.defineProperties(result, { toJSON });
}

/** Returns an appended entry as a read would return it, so that it can be folded without reading it back. */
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

/**
 * Makes the access to a missing `ts` throw. The master cannot report the time of an entry that is trimmed or
 * unreadable, and a guessed time would falsify the state.
 */
function withGuardedTs(entry: Entry): Entry {
  const get = (): never => {
    throw new Error('the master could not tell the ts of the append, whose entry is trimmed or unreadable');
  };
  return entry.ts === undefined ? Object.defineProperty(entry, 'ts', { get }) : entry;
}

/** Throws because `evolve` has returned a promise inside a getter, which cannot await it. */
function refusePromise(pending: PromiseLike<unknown>): never {
  // The handler prevents an unhandled rejection.
  pending.then(undefined, () => undefined);
  throw new TypeError('evolve returned a promise; declare it as an async function, or pass start');
}

function unfoldedError(cause: unknown): RlogError {
  const message = `the update is stored, but its states are unknown: ${String(cause)}`;
  return cause instanceof InvalidValueError
    ? new InvalidValueError(message, cause.reason, cause.seq, { cause }).withStored(true)
    : new RlogError(message, true, { cause });
}
