/** Describes wire messages for a reader who does not know the protocol. */
import { sliceWhole } from '#console/model/text';
import { range } from '#console/page/format';
import { entryOf, type LogRecord } from '#protocol/record';
import type { WireMessage } from '#protocol/wire/messages';

const RECORDS_SHOWN_MAX = 5;
const PREVIEW_LENGTH_MAX = 40;
/**
 * The fields that are not listed, such as random ids and capability flags, which explain nothing about
 * replication.
 */
const OMITTED_FIELDS = /^(type|records|voters|learners|removed|httpUrl|round|knows.*|store.*|.*reign|.*log)$/i;

/** Whether messages of this type are sent periodically, even by an idle cluster. */
export function isRoutine(type: string): boolean {
  return type === 'heartbeat' || type === 'announce';
}

/** Returns the message's label in the diagram, which is a word or two. */
export function labelOf(message: WireMessage): string {
  if (message.type === 'entries') return `batch ${seqsOf(message.records) ?? ''}`.trim();
  if (message.type === 'ack') return `ack ${message.applied}`;
  if (message.type === 'vote') return message.granted ? 'vote yes' : 'vote no';
  if (message.type === 'prevote') return 'pre-vote?';
  if (message.type === 'prevoted') return message.granted ? 'pre-vote yes' : 'pre-vote no';
  return message.type === 'claim' ? 'vote?' : message.type;
}

/** Describes the message in a noun phrase, for use inside a sentence. */
export function describeMessage(message: WireMessage): string {
  switch (message.type) {
    case 'entries':
      return `a batch with ${describeRecords(message.records)}`;
    case 'ack':
      return message.applied === 0 ? 'an ack' : `an ack up to entry ${message.applied}`;
    case 'prevote':
      return 'a request for pre-votes';
    case 'prevoted':
      return message.granted ? 'a pre-vote' : 'a refusal to pre-vote';
    case 'claim':
      return `a vote request for epoch ${message.epoch}`;
    case 'vote':
      return `a ${message.granted ? 'vote' : 'refusal to vote'} in epoch ${message.claimed}`;
    case 'heartbeat':
      return 'a heartbeat';
    case 'announce':
      return `a master heartbeat of epoch ${message.epoch}`;
    case 'join':
      return 'a request to join';
    case 'leave':
      return 'a shutdown notice';
    case 'fetch':
      return 'a request for missing records';
    case 'diverged':
      return 'a notice that the logs diverge';
    case 'trimmed':
      return 'a notice that the records were trimmed';
    case 'copy':
      return 'a request for a snapshot';
    case 'copied':
      return 'part of a snapshot';
    case 'abandon':
      return 'an order to abandon a damaged record';
    case 'read':
      return 'a request to confirm a read';
    case 'readable':
      return 'the reply to a read';
    case 'renew':
      return 'an order to rejoin with a new store id';
  }
}

export function describeRecords(records: readonly LogRecord[]): string {
  const seqs = seqsOf(records);
  if (seqs !== null) return `${seqs.includes('–') ? 'entries' : 'entry'} ${seqs}`;
  const [first] = records;
  if (first === undefined) return 'no records';
  const kind = first.control?.control;
  return kind === 'epoch' ? `the start of epoch ${first.epoch}` : `a ${kind} record`;
}

export function fieldsOf(message: WireMessage): readonly (readonly [string, string])[] {
  const records = message.type === 'entries' ? message.records.slice(0, RECORDS_SHOWN_MAX) : [];
  const fields = Object.entries(message).filter(([name, value]) => value !== undefined && !OMITTED_FIELDS.test(name));
  return [
    ...records.map(({ control, index, seq, bytes }): [string, string] =>
      control === null
        ? [`entry ${seq}`, sliceWhole(entryOf(bytes).message, 0, PREVIEW_LENGTH_MAX)]
        : [`record ${index}`, control.control],
    ),
    ...fields.map(([name, value]): [string, string] => [name, JSON.stringify(value)]),
  ];
}

/** Returns the range of the entries' seqs as text, or null if the records include no entry. */
function seqsOf(records: readonly LogRecord[]): string | null {
  const first = records.find(({ control }) => control === null);
  return first === undefined ? null : range({ from: first.seq, to: records.at(-1)?.seq ?? first.seq });
}
