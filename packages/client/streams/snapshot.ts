/**
 * Checks and copies the snapshots from which an update (update.ts) starts, and builds the errors for a
 * snapshot that does not fit its stream.
 */
import { parseToken } from '../append/holds';
import { RefusedError } from '../errors';
import { argumentError } from '../options';
import { withoutInput } from '../read/tail';
import { hasPrivateFields, tagOf } from '../values/json-text';

/**
 * The state of a stream after its first `version` entries. Save the `snapshots` of an update's result, and
 * pass them as `start` to a later update.
 */
export interface Snapshot<State> {
  readonly state: State;
  readonly version: number;
  /**
   * The resume token that `update` returned with the snapshot, which identifies the log's history. Without
   * the token, a snapshot from another log may go unnoticed.
   */
  readonly token?: string | null | undefined;
  /** The `foldVersion` of the update that returned the snapshot. It is absent if that update had none. */
  readonly foldVersion?: FoldVersion | null | undefined;
}

/** Names the meaning of a state: a whole number, or a text that is not empty. */
export type FoldVersion = number | string;

/** The snapshots in `start`, by stream. */
export interface Snapshots<State> {
  readonly usable: ReadonlyMap<string, Snapshot<State>>;
  /** For each snapshot of another fold, the words that say why it is ignored. */
  readonly ignored: ReadonlyMap<string, string>;
}

/**
 * The snapshots from which an update starts, by stream. A stream without a snapshot is read from its start.
 */
export type Start<State> = Readonly<Record<string, Snapshot<State> | null | undefined>>;

/**
 * The snapshot states that could not be copied, each with the version to which `evolve` may have changed it
 * in place. Reusing such a state with its old version would fold the same entries twice.
 */
const uncopiedStates = new WeakMap<object, number>();

/**
 * Notes that `evolve` has returned the state that it was given, and so may have changed that state in place.
 */
export function recordFolded(state: unknown, version: number): void {
  if (uncopiedStates.has(state as object)) uncopiedStates.set(state as object, version);
}

/**
 * Validates `start`, and returns its snapshots. The states are copied, because `evolve` may change a state in
 * place.
 * @throws TypeError if `foldVersion` or a snapshot is invalid, or a snapshot belongs to none of `streams`
 */
export function snapshotsIn<State>(
  start: Start<State>,
  streams: readonly string[],
  foldVersion: FoldVersion | undefined,
): Snapshots<State> {
  const isValid = typeof foldVersion === 'string' ? foldVersion !== '' : Number.isSafeInteger(foldVersion);
  if (foldVersion !== undefined && !isValid)
    throw argumentError(`foldVersion must be a whole number or a text that is not empty, not "${String(foldVersion)}"`);
  if (tagOf(start) !== 'Object') throw new TypeError('start must be an object: { [stream]: { state, version } }');
  const usable = new Map<string, Snapshot<State>>();
  const ignored = new Map<string, string>();
  for (const [stream, snapshot] of Object.entries(start)) {
    if (!streams.includes(stream)) throw argumentError(`start names "${stream}", which is not one of streams`);
    if (snapshot === undefined || snapshot === null) continue;
    if (typeof snapshot !== 'object')
      throw argumentError(`the snapshot of "${stream}" must be an object, not a ${typeof snapshot}`);
    const { state, version, token: given = null } = snapshot;
    // A subscription's token also names its input, which a snapshot does not need.
    const token = typeof given === 'string' ? withoutInput(given) : given;
    const refuse = (need: string): never => {
      throw new TypeError(`the snapshot of "${stream}" needs ${need}`);
    };
    if (!Number.isSafeInteger(version) || version < 0)
      refuse(`a version that is a whole number of 0 or more, not the ${typeof version} ${String(version)}`);
    if (token !== null && (typeof token !== 'string' || parseToken(token) === null))
      refuse('the token that update returned with it, or none');
    // The versions are compared as text, because a database may return a number as a string.
    const [saved, wanted] = [foldText(snapshot.foldVersion), foldText(foldVersion)];
    if (saved !== wanted) {
      ignored.set(stream, `its snapshot was ignored because it has ${saved}, and the update has ${wanted}`);
      continue;
    }
    const copy = copyOf(state, new Map()) as State;
    if (copy === state && typeof state === 'object' && state !== null) {
      const reached = uncopiedStates.get(state) ?? version;
      if (reached > version)
        refuse(
          `a state of version ${version}, but evolve has since changed this one, which cannot be copied, to ${reached}`,
        );
      uncopiedStates.set(state, version);
    }
    if ('state' in snapshot) usable.set(stream, { state: copy, version, token });
    else if (version > 0) refuse('a state');
  }
  return { usable, ignored };
}

function foldText(foldVersion: Snapshot<unknown>['foldVersion']): string {
  return foldVersion === undefined || foldVersion === null ? 'no foldVersion' : `foldVersion ${foldVersion}`;
}

/**
 * Returns a deep copy that, unlike a `structuredClone`, keeps the classes of objects. An object with private
 * state cannot be copied, and is shared instead.
 * @param copies the copies made so far, by original, which preserve cycles
 */
function copyOf(value: unknown, copies: Map<object, object>): unknown {
  if (typeof value !== 'object' || value === null) return value;
  const known = copies.get(value);
  if (known !== undefined) return known;
  const copy = shellOf(value);
  if (copy === null) return value;
  copies.set(value, copy);
  const inner = (member: unknown): unknown => copyOf(member, copies);
  if (copy instanceof Map) for (const [key, member] of value as typeof copy) copy.set(key, inner(member));
  if (copy instanceof Set) for (const member of value as typeof copy) copy.add(inner(member));
  if (Array.isArray(copy)) for (const member of value as unknown[]) copy.push(inner(member));
  else if (!ArrayBuffer.isView(copy))
    for (const key of Reflect.ownKeys(value)) {
      const member = Object.getOwnPropertyDescriptor(value, key) as PropertyDescriptor;
      const data = 'value' in member && { value: inner(member.value), writable: true };
      Object.defineProperty(copy, key, { ...member, ...data, configurable: true });
    }
  return Object.setPrototypeOf(copy, Object.getPrototypeOf(value) as object | null);
}

/**
 * Returns an object of the same built-in kind for `copyOf` to fill, or null if the value cannot be copied. A
 * date or a typed array already has its content.
 */
function shellOf(value: object): object | null {
  if (hasPrivateFields(value)) return null;
  if (ArrayBuffer.isView(value)) return copyOfView(value);
  const tag = tagOf(value);
  if (tag === 'Object') return {};
  if (tag === 'Array') return [];
  if (tag === 'Map') return new Map();
  if (tag === 'Set') return new Set();
  return tag === 'Date' ? new Date((value as Date).getTime()) : null;
}

/**
 * Copies a typed array or `DataView` into a buffer of its own size. `structuredClone` would copy the whole
 * underlying buffer, which for a small `Buffer` is a block of Node's pool, with 64 KiB of unrelated data.
 */
function copyOfView(view: ArrayBufferView): object {
  const { buffer, byteOffset, byteLength } = view;
  const View = Reflect.get(globalThis, tagOf(view)) as new (buffer: ArrayBufferLike) => object;
  return new View(buffer.slice(byteOffset, byteOffset + byteLength));
}

/**
 * Returns a node's `trimmed` refusal with the advice to pass a snapshot that the update can use.
 * @param version the version up to which the stream is folded
 * @param whyIgnored the reason why the stream's snapshot was not used, or undefined if there is none
 */
export function trimmedError(
  { problem }: RefusedError,
  { stream, version }: { readonly stream: string; readonly version: number },
  whyIgnored: string | undefined,
): RefusedError {
  const lowest =
    typeof problem.firstVersion === 'number' ? `version ${problem.firstVersion - 1} or later` : 'a later version';
  const remedy =
    whyIgnored === undefined
      ? `pass a snapshot of ${lowest} as start: { "${stream}": { state, version } }`
      : `${whyIgnored}; convert the state of a snapshot of ${lowest}, and give it the update's foldVersion`;
  const detail = `the update needs version ${version + 1} of "${stream}", which was trimmed; ${remedy}`;
  return new RefusedError({ ...problem, detail, stream });
}

/** Returns a node's `other-history` refusal of a snapshot's token, with advice on what to pass instead. */
export function foreignError({ problem }: RefusedError, stream: string): RefusedError {
  const detail = `the snapshot of "${stream}" is of a log that was since restored or replaced; omit its token if this log has all entries up to its version, and otherwise do so with an older snapshot, or use none`;
  return new RefusedError({ ...problem, detail, stream });
}

/** Returns the error for a snapshot whose version is higher than its stream's. */
export function aheadError(
  stream: string,
  versions: { readonly snapshot: number; readonly log: number },
): RefusedError {
  const detail = `the snapshot of "${stream}" has version ${versions.snapshot}, ahead of the stream's version ${versions.log}; it belongs to another stream or log, so discard it`;
  const title = 'The log has another history';
  return new RefusedError({ type: '/problems/other-history', title, status: 409, detail, stream });
}
