/**
 * Parses positions and decides whether a log holds one. A seq does not identify an entry: after a
 * failover another entry can have it. A position adds what the client knows of the entry, and by
 * log matching names the whole log up to it.
 *
 *     7:2:order-17      seq, epoch and id of a receipt; `7:2` and `7::order-17` omit one
 *     7-2.5.60c2….1f0e… a resume token
 *     7                 any entry with this seq
 *
 * Within one branch the epoch identifies the entry. A restored or new log uses epochs again; the
 * id, or the reign and log of a token, tell those apart.
 *
 * Each erasure moves the entries one epoch on. A receipt does not name its log, so only its id tells such an
 * entry from one that a failover has put in its place.
 */
import { idFault } from './entry';
import { extendsLog, type Identity, isForeign } from './identity';
import {
  type LogShape,
  type Presence,
  parseResumePoint,
  presenceOfForeign,
  type ResumePosition,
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

const OF_RECEIPT = /^([1-9][0-9]{0,14}):([0-9]{1,15})?(?::(.+))?$/;

/** Null when the text has none of the three forms. */
export function parsePosition(text: string): Position | null {
  const point = parseResumePoint(text);
  if (point !== null) return point.kind === 'token' ? point.token : { seq: point.seq };
  const [, seq, epoch, id] = OF_RECEIPT.exec(text) ?? [];
  if (id === undefined ? epoch === undefined : idFault(id) !== null) return null;
  return { seq: Number(seq), ...(epoch !== undefined && { epoch: Number(epoch) }), ...(id !== undefined && { id }) };
}

/**
 * Whether a node's log holds the position. Branches are compared before epochs, because a later
 * branch can have lower ones.
 * @param idHere id of the node's entry with that seq; null when it has none or was not read
 */
export function presenceOf(
  position: Position,
  here: ResumePosition,
  outline: LogShape,
  idHere: string | null,
): Presence {
  const { seq, epoch, id, log = here.log } = position;
  if (isForeign(log, here.log)) return presenceOfForeign(position, here, outline);
  const hasOtherId = id !== undefined && idHere !== null && id !== idHere;
  if (!hasOtherId && isInOutline(position, outline)) return seq <= here.head ? 'held' : 'pending';
  const erasures = outline.formerLogs.length;
  if (erasures > 0 && id !== undefined && epoch !== undefined) {
    if (seq > here.head && seq <= (here.logHead ?? seq)) return 'pending';
    const shift = (reignRunAt(outline, seq)?.epoch ?? 0) - epoch;
    if (id === idHere && shift > 0 && shift <= erasures) return 'held';
  }
  if (log !== here.log) return extendsLog(here.log, log) ? 'lost' : 'pending';
  return seq <= here.commit || (epoch !== undefined && outline.lastEpoch > epoch) ? 'lost' : 'pending';
}

/** Whether the outline has the entry, durable or not. The logs' identities are not compared. */
export function isInOutline({ seq, epoch, reign }: Position, outline: LogShape): boolean {
  if (seq === 0) return true;
  const run = reignRunAt(outline, seq);
  return run !== null && (epoch ?? run.epoch) === run.epoch && (reign ?? run.reign) === run.reign;
}
