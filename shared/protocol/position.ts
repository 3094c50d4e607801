/**
 * Parses the positions by which clients name an entry, and decides whether a node's log holds such an entry.
 *
 * A seq alone does not identify an entry, because after a failover another entry can have it. A position
 * therefore adds what the client knows of the entry. By Raft's log matching, it then identifies the whole log
 * up to that entry. A position has one of three forms:
 *
 *     7:2:order-17      seq, epoch and id of a receipt; `7:2` has no id, and `7::order-17` no epoch
 *     7-2.5.60c2….1f0e… a resume token
 *     7                 any entry with this seq
 *
 * Within one branch, seq and epoch identify the entry. A restored or new log reuses epoch numbers, so there
 * the entry's id, or the reign and log of a token, must tell entries apart.
 *
 * A restore copies the entries into a new log, and raises their epochs by one. A receipt does not name its
 * log, so only its id distinguishes such a copy from an entry that a failover has put in its place.
 */
import { idFault } from './entry';
import { extendsLog, type Identity, isForeign } from './identity';
import {
  type LogShape,
  type NodePosition,
  type Presence,
  parseResumePoint,
  presenceOfForeign,
  reignRunAt,
} from './resume-token';

/** An entry as a client names it. Fields that are left out are not compared. */
export interface Position {
  readonly seq: number;
  readonly epoch?: number;
  readonly id?: string;
  readonly reign?: string;
  readonly log?: Identity;
}

const RECEIPT_POSITION = /^([1-9][0-9]{0,14}):([0-9]{1,15})?(?::(.+))?$/;

/** Returns null if the text has none of the three forms. */
export function parsePosition(text: string): Position | null {
  const point = parseResumePoint(text);
  if (point !== null) return point.kind === 'token' ? point.token : { seq: point.seq };
  const [, seq, epoch, id] = RECEIPT_POSITION.exec(text) ?? [];
  const isReceipt = id === undefined ? epoch !== undefined : idFault(id) === null;
  if (!isReceipt) return null;
  return { seq: Number(seq), ...(epoch !== undefined && { epoch: Number(epoch) }), ...(id !== undefined && { id }) };
}

/**
 * Decides whether a node's log holds the entry at `position`, has lost it, or may still get it.
 * @param here the node's own position in its log
 * @param idHere the id of the node's entry with that seq, or null if the node has none or did not read it
 */
export function presenceOf(position: Position, here: NodePosition, outline: LogShape, idHere: string | null): Presence {
  const { seq, epoch, id, log = here.log } = position;
  if (isForeign(log, here.log)) return presenceOfForeign(position, here, outline);
  const hasOtherId = id !== undefined && idHere !== null && id !== idHere;
  if (!hasOtherId && isInOutline(position, outline)) return seq <= here.head ? 'held' : 'pending';
  // The receipt may be older than a restore. The copy of its entry then has the same id.
  if (outline.formerLogs.length > 0 && id !== undefined && epoch !== undefined) {
    // `logHead` is the head of the master's log, or null if this node does not know it. A node that lags
    // cannot compare the id until the entry has arrived.
    const masterMayHaveSeq = seq <= (here.logHead ?? seq);
    if (seq > here.head && masterMayHaveSeq) return 'pending';
    if (id === idHere && isCopyOf(position, outline)) return 'held';
  }
  // A node on a later branch has every record that the force kept, so an entry that it lacks is lost. A node
  // on an earlier branch has yet to learn of the force. Branches are compared before epochs, because a later
  // branch can have lower epochs.
  if (log !== here.log) return extendsLog(here.log, log) ? 'lost' : 'pending';
  // The entry is lost if another entry is committed at its seq, or if the log has reached a later epoch
  // without it. Otherwise this node may lag, or may have yet to truncate its own tail.
  const isSeqCommitted = seq <= here.commit;
  const hasLaterEpoch = epoch !== undefined && outline.lastEpoch > epoch;
  return isSeqCommitted || hasLaterEpoch ? 'lost' : 'pending';
}

/**
 * Whether the outline has a record with the position's seq, epoch and reign, durable or not. The entry's id
 * and the log's identity are not compared.
 */
export function isInOutline({ seq, epoch, reign }: Position, outline: LogShape): boolean {
  if (seq === 0) return true;
  const run = reignRunAt(outline, seq);
  return run !== null && (epoch ?? run.epoch) === run.epoch && (reign ?? run.reign) === run.reign;
}

/**
 * Whether this log's entry at `seq` is a copy of the entry that had `epoch` in one of `formerLogs`, or in a
 * log that was restored from it.
 * @param formerLogs the ids of the logs that the position may come from. By default, those are all former
 * logs.
 */
export function isCopyOf({ seq, epoch = 0 }: Position, outline: LogShape, formerLogs = outline.formerLogs): boolean {
  const epochHere = reignRunAt(outline, seq)?.epoch;
  if (epochHere === undefined) return false;
  const { formerEpochs } = outline;
  // Each restore that has copied the entry has raised its epoch by one.
  const origins = outline.formerLogs.filter((_, at) => epochHere <= (formerEpochs[at] ?? 0));
  const rise = epochHere - epoch;
  return rise >= 0 && rise <= origins.length && origins.some((log) => formerLogs.includes(log));
}
