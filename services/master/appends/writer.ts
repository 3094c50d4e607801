/** Applies a grant to appends, over HTTP and AMQP: checks their streams, and names their writer. */

import { notGranted } from '#http/grants/permit';
import { invalidRequest, type Problem } from '#http/problem';
import type { LogReader } from '#http/reading/log-reader';
import { MAYBE_STORED_BEFORE } from '#http/refusal';
import { SLICE_ENTRIES_MAX } from '#master/core/admission/slices';
import type { UnitRun } from '#master/core/append';
import type { Sliced } from '#master/requests/scheduler';
import { covers, type Grant } from '#process/grants/grant';
import { isPlainContent, type NewEntry, newEntryOf } from '#protocol/entry';
import { headersFault } from '#protocol/stream';
import { WRITER_HEADER, withoutWriter } from '#protocol/writer';

type Headers = NewEntry['headers'];
type Unit = Pick<UnitRun, 'entries' | 'checks'>;

export class Writer {
  /** Shared by all entries without other headers. */
  private readonly mark: Headers;

  constructor(
    readonly grant: Grant,
    private readonly reader: Pick<LogReader, 'outline'>,
    /** Called for each missing right, since the refusal of one line is not that of its request. */
    private readonly onDenied: (problem: Problem) => void = () => undefined,
  ) {
    this.mark = grant.name === null ? undefined : { [WRITER_HEADER]: grant.name };
  }

  /** The entry to store, or its refusal. */
  admit(entry: NewEntry): NewEntry | Problem {
    const { grant } = this;
    const { stream, id } = entry;
    if (!covers(grant.append, stream)) {
      const target = stream === undefined ? 'without a stream' : `to the stream "${stream}"`;
      return refusalOf(this.denied(`append ${target}`), entry);
    }
    if (isPlainContent(entry) && this.reader.outline.format === 2) return entry;
    const headers = this.marked(entry.headers);
    // Secondaries validate the limits, so the mark counts against them.
    const fault = headers === this.mark ? null : headersFault(headers);
    if (fault === null) return Object.assign(newEntryOf(entry, id), { headers });
    return refusalOf(invalidRequest([{ path: 'headers', message: `${fault}, including ${WRITER_HEADER}` }]), entry);
  }

  /** As `admit`, for an atomic append. A check needs the right to read. */
  *admitUnit({ entries, checks = [] }: Unit): Sliced<NewEntry[] | Problem> {
    const denied = checks.find(({ stream }) => !covers(this.grant.read, stream));
    const refuse = (problem: Problem): Problem =>
      refusalOf(
        problem,
        entries.find(({ id }) => id !== null),
      );
    if (denied !== undefined) return refuse(this.denied(`read the stream "${denied.stream}"`));
    const admitted: NewEntry[] = [];
    for (const given of entries) {
      const entry = this.admit(given);
      if ('kind' in entry) return refuse(entry);
      if (admitted.push(entry) % SLICE_ENTRIES_MAX === 0) yield;
    }
    return admitted;
  }

  private denied(action: string): Problem {
    const problem = notGranted(this.grant, action);
    this.onDenied(problem);
    return problem;
  }

  private marked(headers: Headers): Headers {
    if (headers === undefined) return this.mark;
    if (this.mark === undefined) return withoutWriter(headers);
    // Large bodies have headers without a prototype, which make no hidden classes (bulk-request.ts).
    return Object.assign(Object.create(Object.getPrototypeOf(headers)), headers, this.mark);
  }
}

/** Grants change, so an earlier attempt with this id may have been stored. */
function refusalOf(problem: Problem, entry: NewEntry | undefined): Problem {
  const fate = (entry?.id ?? null) === null ? { stored: false } : MAYBE_STORED_BEFORE;
  return { ...problem, members: { ...problem.members, ...fate } };
}
