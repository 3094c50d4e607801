/**
 * Applies a caller's grant to its appends, over HTTP and AMQP. It checks that the grant covers each entry's
 * stream, and sets the entry's `rlog-writer` header to the grant's name. A grant without a name removes that
 * header instead. No grant may set the header `rlog-erased`, because readers skip an entry that has it.
 */

import { notGranted } from '#http/grants/permit';
import { invalidRequest, type Problem } from '#http/problem';
import { MAYBE_STORED_BEFORE } from '#http/refusal';
import { SLICE_ENTRIES_MAX } from '#master/core/admission/slices';
import type { UnitRun } from '#master/core/append';
import type { Sliced } from '#master/requests/scheduler';
import { covers, type Grant } from '#process/grants/grant';
import { ERASED_HEADER, type NewEntry, newEntryOf } from '#protocol/entry';
import { headersFault } from '#protocol/stream';
import { WRITER_HEADER, withoutWriter } from '#protocol/writer';

type Headers = NewEntry['headers'];
type Unit = Pick<UnitRun, 'entries' | 'checks'>;

export class Writer {
  /**
   * The `rlog-writer` header alone, or undefined if the grant has no name. All entries without other headers
   * share this object.
   */
  private readonly writerHeader: Headers;

  constructor(
    readonly grant: Grant,
    /**
     * Called for each missing right. A single line can be denied while its request succeeds, so the request's
     * status would not reveal the denial.
     */
    private readonly onDenied: (problem: Problem) => void = () => undefined,
  ) {
    this.writerHeader = grant.name === null ? undefined : { [WRITER_HEADER]: grant.name };
  }

  /** Returns the entry to store, with its writer set, or the problem that refuses it. */
  admit(entry: NewEntry): NewEntry | Problem {
    const { grant } = this;
    const { stream, id } = entry;
    if (!covers(grant.append, stream)) {
      const target = stream === undefined ? 'without a stream' : `to the stream "${stream}"`;
      return refusalOf(this.denied(`append ${target}`), entry);
    }
    if (entry.headers?.[ERASED_HEADER] !== undefined) {
      const remedy = 'leave it out, or use API_TOKEN over HTTP to copy erased entries';
      return refusalOf(this.denied(`set the header ${ERASED_HEADER}; ${remedy}`), entry);
    }
    const headers = this.withWriter(entry.headers);
    // The writer counts against the limits on headers, because the secondaries check those limits on the
    // stored entry.
    const fault = headers === this.writerHeader ? null : headersFault(headers);
    if (fault === null) return Object.assign(newEntryOf(entry, id), { headers });
    return refusalOf(invalidRequest([{ path: 'headers', message: `${fault}, including ${WRITER_HEADER}` }]), entry);
  }

  /**
   * Admits all entries of an atomic append, or returns the first problem. A *check* is a condition on a
   * stream's version that writes no entry, and it needs the right to read that stream.
   */
  *admitUnit({ entries, checks = [] }: Unit): Sliced<NewEntry[] | Problem> {
    const denied = checks.find(({ stream }) => !covers(this.grant.read, stream));
    const refuse = (problem: Problem): Problem => {
      // If any entry has an id, an earlier attempt may have stored the whole append (see `refusalOf`).
      const entryWithId = entries.find(({ id }) => id !== null);
      return refusalOf(problem, entryWithId);
    };
    if (denied !== undefined) return refuse(this.denied(`read the stream "${denied.stream}"`));
    const admitted: NewEntry[] = [];
    for (const given of entries) {
      const entryOrProblem = this.admit(given);
      if ('kind' in entryOrProblem) return refuse(entryOrProblem);
      if (admitted.push(entryOrProblem) % SLICE_ENTRIES_MAX === 0) yield;
    }
    return admitted;
  }

  private denied(action: string): Problem {
    const problem = notGranted(this.grant, action);
    this.onDenied(problem);
    return problem;
  }

  private withWriter(headers: Headers): Headers {
    if (headers === undefined) return this.writerHeader;
    if (this.writerHeader === undefined) return withoutWriter(headers);
    // The prototype is preserved. In a large body, headers may have none, so that V8 creates no hidden
    // classes for them (services/master/http/append/bulk-request.ts).
    return Object.assign(Object.create(Object.getPrototypeOf(headers)), headers, this.writerHeader);
  }
}

/**
 * Adds the field `stored` to the problem, which tells the client whether its entry is in the log. For an
 * entry with an id the value is `unknown`, because an earlier attempt may have been stored before the grant
 * changed.
 */
function refusalOf(problem: Problem, entry: NewEntry | undefined): Problem {
  const fate = (entry?.id ?? null) === null ? { stored: false } : MAYBE_STORED_BEFORE;
  return { ...problem, members: { ...problem.members, ...fate } };
}
