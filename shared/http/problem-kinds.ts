/**
 * Lists every kind of problem that a node can answer, with what `GET /problems/<name>` says about
 * it. A problem that is not in this table does not compile.
 */

/** A kind of problem. Its type is `/problems/<name>`; all of it is constant for a kind. */
export interface ProblemRow {
  /** Stable: programs rely on it. */
  readonly name: string;
  readonly status: number;
  readonly title: string;
  /** What has happened, as sentences. */
  readonly meaning: string;
  /** Whether the request has stored anything. Left out: nothing is stored or changed. */
  readonly stored?: string;
  /** What the client, or the operator, does next. */
  readonly remedy: string;
}

const AS_SAID =
  'For an append the member "stored" says it: false (in no log, now or later), true (in the log of the master) or "unknown".';

export const PROBLEM_KINDS = {
  invalidRequest: {
    name: 'invalid-request',
    status: 400,
    title: 'The request is not valid',
    meaning: 'A parameter, a header or the body is wrong. The member "errors" names every fault and its place.',
    remedy: 'Correct what "errors" names, and send the request again.',
  },
  unsatisfiable: {
    name: 'unsatisfiable-write-concern',
    status: 400,
    title: 'More nodes than there are',
    meaning: 'The write concern "w" asks for more nodes than the log has.',
    remedy: 'Ask for at most the number in "nodes", or for "all" or "majority".',
  },
  unauthorized: {
    name: 'unauthorized',
    status: 401,
    title: 'A valid token is needed',
    meaning: 'This node has tokens, and the request carries none of them.',
    remedy:
      'Send the header "Authorization: Bearer <token>". "curl -L" and "fetch" leave it out when they follow a redirection to another node.',
  },
  notPermitted: {
    name: 'not-permitted',
    status: 403,
    title: 'The token does not permit this',
    meaning:
      'The token is valid and has fewer rights than the request needs: to read, to append, or to operate the log.',
    remedy: 'Use the token of another role: APPEND_TOKEN appends and reads, API_TOKEN may do everything.',
  },
  notFound: {
    name: 'not-found',
    status: 404,
    title: 'Not found',
    meaning: 'The node has nothing at this path: no such route, entry, member or log.',
    remedy: 'See "detail". An entry that another node shows may not have reached this one yet: "minSeq" waits for it.',
  },
  historyGone: {
    name: 'history-gone',
    status: 404,
    title: 'The history of the entry is not kept',
    meaning: 'The entry is there, and it is not among the newest HISTORY_ENTRIES that this master has received.',
    remedy: 'Ask sooner, or raise HISTORY_ENTRIES. After a change of master nothing is known of older entries.',
  },
  trimmed: {
    name: 'trimmed',
    status: 410,
    title: 'The entry was trimmed',
    meaning:
      'The log has given up its beginning: entries below "first" are kept no longer, at any node. The entry was in the log.',
    stored: 'An append that waited for more nodes is in the log as far as "acks" says; nobody waits for it any more.',
    remedy: 'Read from "first" on. Without "from" a read begins there.',
  },
  notTrimmable: {
    name: 'not-trimmable',
    status: 409,
    title: 'The log cannot be trimmed there',
    meaning:
      'Some of the entries are not committed yet, or some nodes are not known to be able to follow: they run an older release, or keep the log in memory.',
    remedy: 'See "detail". Ask again once the entries are committed and all members were heard.',
  },
  methodNotAllowed: {
    name: 'method-not-allowed',
    status: 405,
    title: 'The method is not allowed here',
    meaning: 'The path exists and does not take this method. Only the master takes appends.',
    remedy: 'Use a method of the header "Allow", or send the request to the master.',
  },
  notAcceptable: {
    name: 'not-acceptable',
    status: 406,
    title: 'No such format',
    meaning: 'The node has none of the formats that the header "Accept" names.',
    remedy: 'Accept one of the formats in "detail".',
  },
  requestTimeout: {
    name: 'request-timeout',
    status: 408,
    title: 'The request did not arrive in time',
    meaning: 'The headers or the body stopped coming, or came too slowly. The connection is closed.',
    remedy: 'Send the request again.',
  },
  slowReader: {
    name: 'slow-reader',
    status: 408,
    title: 'The reader was too slow',
    meaning: 'A reader that follows the log did not take what was sent to it.',
    remedy: 'Connect again with the id of the last event in "Last-Event-ID": the events go on after it.',
  },
  idConflict: {
    name: 'id-conflict',
    status: 409,
    title: 'The id belongs to another message',
    meaning: 'The log has an entry with this id and another message.',
    remedy: 'To append a new message, give it a new id.',
  },
  idsKnown: {
    name: 'ids-known',
    status: 409,
    title: 'Some ids were appended before',
    meaning: 'Some lines of a bulk append are in the log already, and the others are not.',
    stored: 'This request stores nothing; the lines in "lines" were stored before.',
    remedy: 'Send the other lines alone.',
  },
  predecessorLost: {
    name: 'predecessor-lost',
    status: 409,
    title: 'An earlier entry of this producer was lost',
    meaning: 'The entry that Rlog-Order names by seq and epoch is not in the log: a failover truncated it.',
    stored: AS_SAID,
    remedy: 'Resend from the first lost entry. Entries acknowledged with w=majority survive a failover.',
  },
  wrongExpectedSeq: {
    name: 'wrong-expected-seq',
    status: 409,
    title: 'The log has another head',
    meaning: 'The append expected another last entry: "expectedSeq" is not "head".',
    stored:
      'Nothing is stored, unless "stored" is "unknown": then an entry with the same id was in this log, and another node may have kept it.',
    remedy: 'Read the entries up to "head", and decide again whether to append.',
  },
  ownNode: {
    name: 'own-node',
    status: 409,
    title: 'The master can be neither removed nor admitted',
    meaning: 'The id names the master itself, which is not among its members.',
    remedy: 'Name a secondary, or hand the leadership over first.',
  },
  noSuccessor: {
    name: 'no-successor',
    status: 409,
    title: 'No other node takes over',
    meaning:
      'The leadership cannot be handed over: no other node is promotable, up and caught up, or not the one named.',
    remedy: 'See "detail". The former master goes on, unless it says otherwise.',
  },
  notMaster: {
    name: 'not-master',
    status: 307,
    title: 'This node is not the master',
    meaning: 'Only the master does this. The header "Location" and the member "master" say where it is.',
    remedy: 'Follow the redirection with the same method and body.',
  },
  noMaster: {
    name: 'no-master',
    status: 503,
    title: 'No master is known',
    meaning:
      'Only the master does this, and this node cannot say where it is. One may be elected soon, or it lacks a PUBLIC_URL: see "detail".',
    remedy: 'Send the request again after "Retry-After", here or to another node.',
  },
  superseded: {
    name: 'superseded',
    status: 409,
    title: 'Another request came between',
    meaning: 'While a change of the members waited, another request asked for the opposite.',
    remedy: 'Look at GET /members, and ask again for what should be.',
  },
  notYet: {
    name: 'not-yet',
    status: 409,
    title: 'The force is being prepared',
    meaning: 'The master still listens for other nodes, or fetches the log that the force begins with.',
    remedy: 'Send the request again after "Retry-After".',
  },
  notRecovering: {
    name: 'not-recovering',
    status: 409,
    title: 'There is nothing to force',
    meaning: 'This master does not wait for voters that are lost, nor for a log to begin.',
    remedy: 'Do nothing: a force is for a log that has lost the majority of its voters.',
  },
  nothingToForce: {
    name: 'nothing-to-force',
    status: 409,
    title: 'No node that was heard holds this log',
    meaning: 'A force continues a log that a node holds, and none that was heard holds one.',
    remedy: 'Start a node that holds the log. Where there never was one, {"log": "new"} begins it.',
  },
  ambiguous: {
    name: 'ambiguous',
    status: 409,
    title: 'Several logs were heard of',
    meaning: 'The nodes that were heard hold several logs, and nothing says which one to continue.',
    remedy: 'Set LOG_ID on the master to the log that is to go on, or give the nodes of the other one empty folders.',
  },
  logExists: {
    name: 'log-exists',
    status: 409,
    title: 'There is a log already',
    meaning: 'This master or a node that was heard holds a log, so no new one is begun beside it.',
    remedy: 'Force that log by its name. If it is to be given up, save or wipe it on the nodes that hold it first.',
  },
  planChanged: {
    name: 'plan-changed',
    status: 409,
    title: 'The plan of the force has changed',
    meaning: 'The force would now keep another log, or abandon other voters, than the plan in the request.',
    remedy: 'Review the current plan at GET /members/force, and send the request again with its "plan".',
  },
  otherHistory: {
    name: 'other-history',
    status: 409,
    title: 'The log has another history',
    meaning:
      'The request names an entry ("holds") or an earlier backup ("since") that is not part of this log. A failover or a restore dropped it, or it belongs to another log.',
    remedy:
      'Append a lost entry again with the same id. Start a read again from a committed entry. For a backup, leave "since" out.',
  },
  tooLarge: {
    name: 'too-large',
    status: 413,
    title: 'Too large',
    meaning: 'The body, a message or the number of lines is over a limit of the node or of the broker.',
    remedy: 'Send less at once. The limits are MAX_BODY_BYTES, MAX_MESSAGE_BYTES and max_message_size of the broker.',
  },
  unsupportedMediaType: {
    name: 'unsupported-media-type',
    status: 415,
    title: 'The content type is not supported',
    meaning: 'The body has another content type, character set or encoding than the path takes.',
    remedy: 'Set "Content-Type: application/json"; curl -d needs it, curl --json sets it.',
  },
  misdirected: {
    name: 'misdirected-request',
    status: 421,
    title: 'Another host was meant',
    meaning:
      'A node on loopback without a token serves only a "Host" of loopback or of PUBLIC_URL, so that no page in a browser can call it.',
    remedy: 'Call it by localhost, or set PUBLIC_URL or a token.',
  },
  headersTooLarge: {
    name: 'headers-too-large',
    status: 431,
    title: 'The headers are too large',
    meaning: 'The headers of the request are larger than this server takes.',
    remedy: 'Send fewer or shorter headers.',
  },
  internal: {
    name: 'internal',
    status: 500,
    title: 'Internal error',
    meaning: 'The node failed while it answered. Its log has the reason under the "X-Request-Id" of the answer.',
    stored: 'It is not known whether an append is in the log.',
    remedy: 'Send an append again with the same id: it is appended once at most.',
  },
  nodeUnreachable: {
    name: 'node-unreachable',
    status: 502,
    title: 'Another node does not answer',
    meaning: 'This node has passed the request on, and the node that it is for has not answered.',
    stored: AS_SAID,
    remedy: 'Ask that node itself, or see why it does not answer. Send an append again with the same id.',
  },
  noQuorum: {
    name: 'no-quorum',
    status: 503,
    title: 'Read-only: too few nodes are alive',
    meaning: 'An append needs a majority of the nodes, and "missing" names those that are not heard.',
    stored: AS_SAID,
    remedy: 'Start the missing nodes. Appends are taken again as soon as a majority is heard; reads go on.',
  },
  recovering: {
    name: 'recovering',
    status: 503,
    title: 'The master is starting',
    meaning: 'The master is being elected, or fetches what its log lacks.',
    stored: AS_SAID,
    remedy: 'Try again after "Retry-After". If it lasts, "waitingFor" in /health names the cause.',
  },
  anotherLog: {
    name: 'another-log',
    status: 503,
    title: 'The members hold another log',
    meaning: 'Most members hold another log than this master.',
    stored: AS_SAID,
    remedy:
      'Find out which log is the right one, and stop or wipe the nodes with the other: docs/operations/recovery.md.',
  },
  standby: {
    name: 'standby',
    status: 503,
    title: 'This node is not the master',
    meaning: 'Another process is the master of this log, and this one stands by.',
    stored: AS_SAID,
    remedy: 'Send the request to the master: "holderUrl" in /health.',
  },
  deposed: {
    name: 'deposed',
    status: 503,
    title: 'Another master reigns',
    meaning: 'This master lost an election while the request waited.',
    stored: AS_SAID,
    remedy: 'Send an append again with the same id, to the new master: it is appended once at most.',
  },
  outOfOrder: {
    name: 'out-of-order',
    status: 503,
    title: 'The append is out of order',
    meaning: 'This master has not accepted the request that Rlog-Order names, or an earlier line of this request.',
    stored: AS_SAID,
    remedy: 'Resend the unacknowledged appends in order, with the same ids and a higher request number.',
  },
  overloaded: {
    name: 'overloaded',
    status: 503,
    title: 'Too much is under way',
    meaning: 'A limit of the node is reached: bytes in flight, waiting clients or readers.',
    stored: AS_SAID,
    remedy: 'Try again after "Retry-After".',
  },
  storage: {
    name: 'storage',
    status: 503,
    title: 'The log cannot be read or written',
    meaning: 'The disk of the node is nearly full (DISK_FREE_MIN), or a read or write has failed.',
    stored: AS_SAID,
    remedy: 'Free disk space; "storage" in /health says how much is needed. Then send the request again.',
  },
  foreignLog: {
    name: 'foreign-log',
    status: 503,
    title: 'This node holds another log',
    meaning: 'The node holds another log than its master, so what it would show is not what the master shows.',
    remedy: 'Read from another node, or name the log: ?log=<id>.',
  },
  staleNode: {
    name: 'stale-node',
    status: 503,
    title: 'New entries do not reach this node',
    meaning: 'The read has to wait for entries, and this node is removed or cut off. "stale" gives the reason.',
    remedy: 'Read from another node, or retry once a master leads. This node still serves the entries that it holds.',
  },
  notReady: {
    name: 'not-ready',
    status: 503,
    title: 'Not ready',
    meaning: 'The node runs and cannot do its work yet. "detail" says why, and what ends it.',
    remedy: 'Wait, or see to what "detail" names.',
  },
  shuttingDown: {
    name: 'shutting-down',
    status: 503,
    title: 'This node is shutting down',
    meaning: 'The node was stopped while the request waited.',
    stored: AS_SAID,
    remedy: 'Send an append again with the same id: it is appended once at most. Read from another node.',
  },
  writeConcernTimeout: {
    name: 'write-concern-timeout',
    status: 504,
    title: 'The write concern is not met yet',
    meaning: 'The time limit of the request passed before "w" nodes held the entry.',
    stored:
      'The entry is in the log of the master, and replication goes on. "committed" says whether a majority holds it.',
    remedy: 'Wait at GET /messages/<seq>/replication?w=…, or send the append again with the same id.',
  },
  notYetVisible: {
    name: 'not-yet-visible',
    status: 504,
    title: 'Not visible here yet',
    meaning: 'The time limit of the request passed before this node showed the entry "minSeq".',
    remedy: 'Ask again, or ask a node that is further.',
  },
} as const satisfies Readonly<Record<string, ProblemRow>>;

/** One of the kinds in the table. */
export type ProblemKind = (typeof PROBLEM_KINDS)[keyof typeof PROBLEM_KINDS];

/** The kinds, as pages and documents show them. */
export const PROBLEM_ROWS: readonly ProblemRow[] = Object.values(PROBLEM_KINDS);
