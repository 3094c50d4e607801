/**
 * Lists every kind of problem (RFC 9457) with which a node can answer, and the explanation that
 * `GET /problems/<name>` shows for it. The type `ProblemKind` is derived from this table, so code that uses
 * any other kind does not compile.
 */

/** A kind of problem. Its responses have the `type` `/problems/<name>`, and all share the fields below. */
export interface ProblemRow {
  /** Programs rely on the name, so it must not change. */
  readonly name: string;
  readonly status: number;
  readonly title: string;
  /** An explanation of what has happened, in whole sentences. */
  readonly meaning: string;
  /** A sentence on whether the request has stored anything. If it is absent, nothing is stored or changed. */
  readonly stored?: string;
  /** The next step for the client or the operator. */
  readonly remedy: string;
}

const SEE_STORED_FIELD =
  'For an append see the field "stored": false (in no log, now or later), true (in the log of the master) or "unknown".';

const UNMET_CONDITION =
  'Nothing is stored, unless "stored" is "unknown": then an entry with the same id was in this log, and another node may have kept it.';

export const PROBLEM_KINDS = {
  invalidRequest: {
    name: 'invalid-request',
    status: 400,
    title: 'The request is not valid',
    meaning: 'A parameter, a header or the body is invalid. The field "errors" lists every error and its location.',
    remedy: 'Correct the listed errors and retry.',
  },
  unsatisfiable: {
    name: 'unsatisfiable-write-concern',
    status: 400,
    title: 'The write concern exceeds the number of nodes',
    meaning: 'The write concern "w" asks for more nodes than the log has.',
    remedy: 'Ask for at most the number in "nodes", or for "all" or "majority".',
  },
  unauthorized: {
    name: 'unauthorized',
    status: 401,
    title: 'A valid token is needed',
    meaning: 'This node requires a token, and the request has no valid one.',
    remedy:
      'Send the header "Authorization: Bearer <token>". "curl -L" and "fetch" leave it out when they follow a redirection to another node.',
  },
  notPermitted: {
    name: 'not-permitted',
    status: 403,
    title: 'The token does not permit this',
    meaning:
      'The token is valid but lacks the permission that the request needs: to read, to append, or to operate the log.',
    remedy:
      'Use the token of another role: APPEND_TOKEN appends and reads, API_TOKEN may do everything. A token of GRANTS_FILE is limited to the streams of its grant.',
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
    meaning: 'The entry exists, but it is not among the newest HISTORY_ENTRIES that this master has received.',
    remedy: 'Ask sooner, or raise HISTORY_ENTRIES. After a failover, older entries have no history.',
  },
  trimmed: {
    name: 'trimmed',
    status: 410,
    title: 'The entry was trimmed',
    meaning: 'The entry was in the log, but retention or a trim has deleted all entries below "first".',
    stored: 'An append that was waiting for its write concern had reached the nodes in "acks".',
    remedy: 'Read from "first" on. Without "from" and "stream" a read begins there.',
  },
  notTrimmable: {
    name: 'not-trimmable',
    status: 409,
    title: 'The log cannot be trimmed there',
    meaning:
      'Some of the entries are not committed yet, or some nodes are not known to support trimming: they keep the log in memory, or have not connected yet.',
    remedy: 'See "detail". Retry once the entries are committed and all members have connected.',
  },
  notPurged: {
    name: 'not-purged',
    status: 504,
    title: 'Some nodes have not purged the entries',
    meaning:
      'The log is trimmed to "first", but the nodes in "nodes" have not confirmed that the bytes are gone: they are down or behind.',
    remedy: 'They purge by themselves once they can. Repeat the request to confirm it.',
  },
  nothingSelected: {
    name: 'nothing-selected',
    status: 409,
    title: 'The selection matches no entry',
    meaning: 'A stream, a prefix or the headers of an erasure match no entry, not even an erased one.',
    remedy: 'Check the spelling. With "before", a selection need not match.',
  },
  notErasable: {
    name: 'not-erasable',
    status: 409,
    title: 'The entries cannot be erased',
    meaning:
      'The list does not fit this log, the selection exceeds a limit, or a member differs or does not support erasures.',
    stored: 'If the obstacle arose during the request, some notices may be appended and some entries erased.',
    remedy: 'See "detail". Repeating the request is safe.',
  },
  erasureUnfinished: {
    name: 'erasure-unfinished',
    status: 504,
    title: 'Some members have not finished the erasure',
    meaning: 'The members in "unfinished" may still have the data: they are at work, down or blocked.',
    stored: 'The erasure is committed, and every member carries it out by itself.',
    remedy: 'Wait at GET /log/erase?timeoutMs=…, or repeat the request.',
  },
  methodNotAllowed: {
    name: 'method-not-allowed',
    status: 405,
    title: 'The method is not allowed here',
    meaning: 'The path does not support this method. Only the master accepts appends.',
    remedy: 'Use a method of the header "Allow", or send the request to the master.',
  },
  notAcceptable: {
    name: 'not-acceptable',
    status: 406,
    title: 'The requested format is not available',
    meaning: 'The node has none of the formats that the header "Accept" names.',
    remedy: 'Accept one of the formats in "detail".',
  },
  requestTimeout: {
    name: 'request-timeout',
    status: 408,
    title: 'The request did not arrive in time',
    meaning: 'The headers or the body stopped coming, or came too slowly. The connection is closed.',
    remedy: 'Retry the request.',
  },
  slowReader: {
    name: 'slow-reader',
    status: 408,
    title: 'The reader was too slow',
    meaning: 'A client that tails the log stopped reading the response.',
    remedy: 'Reconnect with the id of the last event in "Last-Event-ID" to resume after it.',
  },
  idConflict: {
    name: 'id-conflict',
    status: 409,
    title: 'The id belongs to another message',
    meaning: 'The log has an entry with this id and a different message, stream, type or position.',
    remedy:
      'Drop a retry, even if it differs from its first attempt, because that attempt was stored. Give only a different request a new id. With "removed", the entry was erased or trimmed since.',
  },
  idsKnown: {
    name: 'ids-known',
    status: 409,
    title: 'Some ids were appended before',
    meaning: 'Some lines of a bulk append are in the log already, and the others are not.',
    stored: 'This request stores nothing; the lines in "lines" were stored before.',
    remedy: 'Send the other lines alone.',
  },
  idsExpired: {
    name: 'ids-expired',
    status: 409,
    title: 'Some ids were appended before, and others may have expired',
    meaning:
      'The lines in "lines" are in the log. The ids of earlier lines are unknown, but ID_RETENTION may have expired them.',
    stored: 'This request stores nothing; an earlier one may have stored every line.',
    remedy:
      'If the same lines were sent as one atomic append before, all were appended. Sending the others again could duplicate them.',
  },
  predecessorLost: {
    name: 'predecessor-lost',
    status: 409,
    title: 'An earlier entry of this producer was lost',
    meaning:
      'An entry that the producer names is not in the log: a failover or a restore dropped it, or the log was replaced.',
    stored: SEE_STORED_FIELD,
    remedy: 'Resend from the first lost entry. Entries acknowledged with w=majority survive a failover.',
  },
  wrongExpectedSeq: {
    name: 'wrong-expected-seq',
    status: 409,
    title: 'The head is not the expected seq',
    meaning: 'The append expected another last entry: "expectedSeq" is not "head".',
    stored: UNMET_CONDITION,
    remedy: 'Read the entries up to "head", and decide again whether to append.',
  },
  wrongExpectedVersion: {
    name: 'wrong-expected-version',
    status: 409,
    title: 'The stream is not at the expected version',
    meaning:
      '"expectedVersion" is not "version", the version of "stream". In a bulk append, "line" is the first line that failed.',
    stored: UNMET_CONDITION,
    remedy: 'Read the stream with minSeq set to "seq", and decide again whether to append.',
  },
  positionAhead: {
    name: 'position-ahead',
    status: 409,
    title: 'The position is not committed',
    meaning: '"position" is above "commit", so a failover could still replace the entries that it covers.',
    stored: UNMET_CONDITION,
    remedy: 'Read with committed=true, and store only the seqs of entries read that way.',
  },
  ownNode: {
    name: 'own-node',
    status: 409,
    title: 'The master can be neither removed nor admitted',
    meaning: 'The id names the master itself, which is not among its members.',
    remedy: 'Name a secondary, or transfer the leadership first.',
  },
  noSuccessor: {
    name: 'no-successor',
    status: 409,
    title: 'Leadership transfer failed',
    meaning: 'The target must be promotable, up and caught up, and no such node was found.',
    remedy: 'See "detail". Unless it says otherwise, the master is unchanged.',
  },
  notMaster: {
    name: 'not-master',
    status: 307,
    title: 'This node is not the master',
    meaning: 'Only the master serves this request. The header "Location" and the field "master" say where it is.',
    remedy: 'Follow the redirection with the same method and body.',
  },
  noMaster: {
    name: 'no-master',
    status: 503,
    title: 'No master is known',
    meaning:
      'Only the master serves this request, and its address is unknown. An election may be in progress, or the master lacks a PUBLIC_URL: see "detail".',
    remedy: 'Retry after "Retry-After", here or at another node.',
  },
  superseded: {
    name: 'superseded',
    status: 409,
    title: 'Conflicting membership change',
    meaning: 'A concurrent request asked for the opposite membership change.',
    remedy: 'Check GET /members, and retry if the change is still needed.',
  },
  notYet: {
    name: 'not-yet',
    status: 409,
    title: 'The forced reconfiguration is being prepared',
    meaning: 'The master is still discovering nodes, or fetching the most up-to-date log.',
    remedy: 'Retry after "Retry-After".',
  },
  notRecovering: {
    name: 'not-recovering',
    status: 409,
    title: 'There is nothing to force',
    meaning: 'This master has not lost its quorum and is not waiting to bootstrap a log.',
    remedy: 'Do nothing: a force is for a log that has lost the majority of its voters.',
  },
  nothingToForce: {
    name: 'nothing-to-force',
    status: 409,
    title: 'No reachable node holds this log',
    meaning: 'A forced reconfiguration needs an existing copy of the log, and no reachable node has one.',
    remedy: 'Start a node that holds the log. If it never existed, {"log": "new"} bootstraps it.',
  },
  ambiguous: {
    name: 'ambiguous',
    status: 409,
    title: 'Several logs were found',
    meaning: 'The reachable nodes hold different logs, and LOG_ID does not select one.',
    remedy: 'Set LOG_ID on the master to the log to keep, or empty the data folders of the other log.',
  },
  logExists: {
    name: 'log-exists',
    status: 409,
    title: 'There is a log already',
    meaning: 'This master or a reachable node holds a log, so a second one is not bootstrapped.',
    remedy: 'Force that log by its name. To discard it, first back it up or wipe it on the nodes that hold it.',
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
      'The request names an entry ("holds", Rlog-Holds) or an earlier backup ("since") that is not part of this log. A failover or a restore dropped it, or it belongs to another log. A backup may also precede an erasure.',
    remedy:
      'Append a lost entry again with the same id. Start a read again from a committed entry. For a backup, leave "since" out.',
  },
  tooLarge: {
    name: 'too-large',
    status: 413,
    title: 'Too large',
    meaning: 'The body, a message or the number of lines or streams is over a limit of the node or of the broker.',
    remedy: 'Send less at once. The limits are MAX_BODY_BYTES, MAX_MESSAGE_BYTES and max_message_size of the broker.',
  },
  unsupportedMediaType: {
    name: 'unsupported-media-type',
    status: 415,
    title: 'The content type is not supported',
    meaning: 'The path does not support the content type, character set or encoding of the body.',
    remedy: 'Set "Content-Type: application/json"; curl -d needs it, curl --json sets it.',
  },
  misdirected: {
    name: 'misdirected-request',
    status: 421,
    title: 'The Host header is not allowed',
    meaning:
      'A node without a token or mutual TLS serves a public host name only if its settings list that name, to prevent DNS rebinding.',
    remedy: 'Call it by localhost or by its IP address, add the name to ALLOWED_HOSTS, or set a token.',
  },
  crossOrigin: {
    name: 'cross-origin-request',
    status: 403,
    title: 'The origin is not allowed',
    meaning: 'A browser has sent this request for a web page of another origin, and the node has no token.',
    remedy: 'Add the origin of the page to CORS_ORIGINS, or set a token.',
  },
  headersTooLarge: {
    name: 'headers-too-large',
    status: 431,
    title: 'The headers are too large',
    meaning: 'The request headers exceed the size limit.',
    remedy: 'Send fewer or shorter headers.',
  },
  internal: {
    name: 'internal',
    status: 500,
    title: 'Internal error',
    meaning:
      'The node failed while handling the request. Its process log has the cause under the "X-Request-Id" of the response.',
    stored: 'It is not known whether an append is in the log.',
    remedy: 'Retry an append with the same id: it is stored at most once.',
  },
  nodeUnreachable: {
    name: 'node-unreachable',
    status: 502,
    title: 'Another node does not answer',
    meaning: 'This node proxied the request, and the target node did not respond.',
    stored: SEE_STORED_FIELD,
    remedy: 'Contact the target node directly, or check why it is unreachable. Retry an append with the same id.',
  },
  noQuorum: {
    name: 'no-quorum',
    status: 503,
    title: 'Read-only: no quorum',
    meaning:
      'An append needs a majority of the nodes and of the voters. "missing" names the unreachable nodes; a node that is back with a new store has no vote yet.',
    stored: SEE_STORED_FIELD,
    remedy:
      'Start the missing nodes. If a majority has lost its stores, "detail" asks for a force. Reads that are not linearizable still work.',
  },
  recovering: {
    name: 'recovering',
    status: 503,
    title: 'The master is recovering or unconfirmed',
    meaning: 'The master is being elected, is catching up, or has too few answers to confirm that it leads.',
    stored: SEE_STORED_FIELD,
    remedy: 'Retry after "Retry-After". If it persists, "waitingFor" in /health names the cause.',
  },
  anotherLog: {
    name: 'another-log',
    status: 503,
    title: 'The members hold another log',
    meaning: 'Most members hold another log than this master.',
    stored: SEE_STORED_FIELD,
    remedy:
      'Find out which log is the right one, and stop or wipe the nodes with the other: docs/operations/recovery.md.',
  },
  standby: {
    name: 'standby',
    status: 503,
    title: 'This node is not the master',
    meaning: 'Another process is the master of this log, and this one is a standby.',
    stored: SEE_STORED_FIELD,
    remedy: 'Send the request to the master: "holderUrl" in /health.',
  },
  deposed: {
    name: 'deposed',
    status: 503,
    title: 'The master has changed',
    meaning: 'This master lost its leadership while the request waited.',
    stored: SEE_STORED_FIELD,
    remedy: 'Retry an append with the same id at the new master: it is stored at most once.',
  },
  idsPending: {
    name: 'ids-pending',
    status: 503,
    title: 'Some of the lines are not committed yet',
    meaning: 'Only some ids of this atomic append are in the log, and a failover may still drop their entries.',
    stored: SEE_STORED_FIELD,
    remedy: 'Retry the whole request after "Retry-After". Once they are committed, the answer is ids-known.',
  },
  outOfOrder: {
    name: 'out-of-order',
    status: 503,
    title: 'The append is out of order',
    meaning: 'This master has not accepted the request that Rlog-Order names, or an earlier line of this request.',
    stored: SEE_STORED_FIELD,
    remedy: 'Resend the unacknowledged appends in order, with the same ids and a higher request number.',
  },
  overloaded: {
    name: 'overloaded',
    status: 503,
    title: 'The node is overloaded',
    meaning: 'A limit of the node is reached: bytes in flight, waiting clients or readers.',
    stored: SEE_STORED_FIELD,
    remedy: 'Retry after "Retry-After".',
  },
  storage: {
    name: 'storage',
    status: 503,
    title: 'The log cannot be read or written',
    meaning:
      'The disk of the node, or of too many voters, is nearly full (DISK_FREE_MIN), or a read or write has failed.',
    stored: SEE_STORED_FIELD,
    remedy: 'Trim the log or enlarge the disks that "full" in /health names. Then retry.',
  },
  lost: {
    name: 'lost',
    status: 500,
    title: 'Corruption has destroyed what the answer depends on',
    meaning:
      'The index of trimmed entries is damaged, and no other voter has a copy. The node cannot tell the version or position of this stream, or whether this id was used, and it cannot make a full backup.',
    stored: SEE_STORED_FIELD,
    remedy:
      'A retry does not help. "losses" in /health names the damage. Use another stream or id, or restore a backup.',
  },
  foreignLog: {
    name: 'foreign-log',
    status: 503,
    title: 'This node holds another log',
    meaning: 'The log id of this node differs from that of its master, so their entries differ.',
    remedy: 'Read from another node, or name the log: ?log=<id>.',
  },
  wrongLog: {
    name: 'wrong-log',
    status: 503,
    title: 'The request has reached another log',
    meaning: 'A node has redirected or forwarded the request, but the address of its master leads to another log.',
    stored: SEE_STORED_FIELD,
    remedy: 'Send the request to the master itself, or set PUBLIC_URL and PEER_URLS to addresses that reach the nodes.',
  },
  staleNode: {
    name: 'stale-node',
    status: 503,
    title: 'New entries do not reach this node',
    meaning: 'The read has to wait for entries, and this node is removed or cut off. "stale" gives the reason.',
    remedy: 'Read from another node, or retry once a master leads. This node still serves the entries that it holds.',
  },
  erasurePending: {
    name: 'erasure-pending',
    status: 503,
    title: 'An erasure is pending',
    meaning: 'The node has not applied an erasure yet, so its backup would contain the erased entries.',
    remedy: 'Ask another node, or retry once this node has finished. Its /health shows what the erasure waits for.',
  },
  notReady: {
    name: 'not-ready',
    status: 503,
    title: 'Not ready',
    meaning: 'The node is running but not ready. "detail" gives the cause.',
    remedy: 'Wait, or fix the cause in "detail".',
  },
  shuttingDown: {
    name: 'shutting-down',
    status: 503,
    title: 'This node is shutting down',
    meaning: 'The node was stopped while the request waited.',
    stored: SEE_STORED_FIELD,
    remedy: 'Retry an append with the same id: it is stored at most once. Read from another node.',
  },
  writeConcernTimeout: {
    name: 'write-concern-timeout',
    status: 504,
    title: 'The write concern is not met yet',
    meaning: 'The request timed out before "w" nodes held the entry.',
    stored:
      'The entry is in the log of the master, and replication continues. Unless "committed" is true, a failover may discard it.',
    remedy: 'Wait at GET /messages/<seq>/replication?w=…, or retry the append with the same id.',
  },
  notYetVisible: {
    name: 'not-yet-visible',
    status: 504,
    title: 'Not visible here yet',
    meaning: 'The request timed out before this node showed the entry "minSeq".',
    remedy: 'Retry, or read from a node with less lag.',
  },
} as const satisfies Readonly<Record<string, ProblemRow>>;

/** One of the kinds in the table. */
export type ProblemKind = (typeof PROBLEM_KINDS)[keyof typeof PROBLEM_KINDS];

/** All kinds as a list, for the pages at `/problems` and for the OpenAPI document. */
export const PROBLEM_ROWS: readonly ProblemRow[] = Object.values(PROBLEM_KINDS);
