/**
 * Describes the process that holds the lock of a folder, and tells whether it still runs.
 *
 * A pid is meaningful only within one PID namespace and one boot: the node may be pid 1 in every container.
 * So a holder also records its boot and its namespace, and is *visible* if both are those of this process. A
 * visible holder can be checked at once by its pid, and by its start time because pids are reused. For any
 * other holder, lock.ts has to watch the heartbeat.
 */
import { randomBytes } from 'node:crypto';
import { readFileSync, readlinkSync } from 'node:fs';
import { hostname } from 'node:os';
import { errorCode } from '#storage/disk/io/file-system';

/** The content of a lock file, as one line of JSON. */
export interface Holder {
  readonly pid: number;
  /** The start time of the process in clock ticks since boot, or '' if it is unknown. */
  readonly started: string;
  /** The machine's boot id, or the host name on a system without boot ids. */
  readonly boot: string;
  /** The PID namespace of the process, or '' on a system without namespaces. */
  readonly namespace: string;
  /** The host name, for messages. In a container, this is the container's id. */
  readonly host: string;
  /** A random value, so that two locks of one process differ. */
  readonly nonce: string;
}

/** Describes this process as the holder of a new lock. */
export function newHolder(): Holder {
  return {
    pid: process.pid,
    started: statOf(process.pid).started,
    ...place(),
    host: hostname(),
    nonce: randomBytes(8).toString('hex'),
  };
}

/**
 * Returns the lock file's content after this many heartbeats. Its length is constant, so that a heartbeat can
 * overwrite the file in place.
 */
export function encodeHolder(holder: Holder, beats: number): string {
  return JSON.stringify({ ...holder, beats: String(beats).padStart(12, '0') });
}

/**
 * Parses a lock file. Returns null if the file is still being written, was cut short by a kill or a full
 * disk, or has the format of an earlier version.
 */
export function parseHolder(text: string): Holder | null {
  try {
    const holder = JSON.parse(text) as Partial<Holder> | null;
    const { started, boot, namespace, host, nonce } = holder ?? {};
    const isWhole = [started, boot, namespace, host, nonce].every((field) => typeof field === 'string');
    return isWhole && Number.isSafeInteger(holder?.pid) ? (holder as Holder) : null;
  } catch (error) {
    if (error instanceof SyntaxError) return null;
    throw error;
  }
}

/** Returns whether the holder is from this boot and PID namespace. Only then is `isAlive` meaningful. */
export function isVisible({ boot, namespace }: Holder): boolean {
  const own = place();
  return boot === own.boot && namespace === own.namespace;
}

/**
 * Returns whether a visible holder may still run. If a start time is unknown, any live process with its pid
 * counts.
 */
export function isAlive({ pid, started }: Holder): boolean {
  if (pid <= 0) return false;
  try {
    process.kill(pid, 0);
  } catch (error) {
    if (errorCode(error) !== 'EPERM') return false;
  }
  const { state, started: actualStart } = statOf(pid);
  if (ENDED_STATES.has(state)) return false;
  return actualStart === '' || started === '' || actualStart === started;
}

/**
 * Returns whether the live process with this pid is certainly the holder. Without /proc, a reused pid is
 * undetectable.
 */
export function isIdentified({ pid, started }: Holder): boolean {
  return started !== '' && statOf(pid).started === started;
}

/**
 * Returns the pid of the holder that this lock file content names, or null unless that holder is visible and
 * alive.
 */
export function runningHolderOf(lock: string): number | null {
  const holder = parseHolder(lock);
  return holder !== null && isVisible(holder) && isAlive(holder) ? holder.pid : null;
}

function place(): Pick<Holder, 'boot' | 'namespace'> {
  return {
    boot: textOr(hostname(), () => readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim()),
    namespace: textOr('', () => readlinkSync('/proc/self/ns/pid')),
  };
}

/** The states in which a process has ended but still has its pid: zombie and dead (proc(5)). */
const ENDED_STATES: ReadonlySet<string> = new Set(['Z', 'X']);

/**
 * Returns the state and start time of a process, which are fields 3 and 22 of /proc/<pid>/stat (proc(5)).
 * Both are '' if that file cannot be read.
 */
function statOf(pid: number): { readonly state: string; readonly started: string } {
  const stat = textOr('', () => readFileSync(`/proc/${pid}/stat`, 'utf8'));
  // Field 2 is the command in parentheses, and may hold any character. So the split begins after it, at field
  // 3.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return { state: fields[0] ?? '', started: fields[19] ?? '' };
}

function textOr(fallback: string, read: () => string): string {
  try {
    return read();
  } catch (error) {
    if (errorCode(error) !== '') return fallback;
    throw error;
  }
}
