/**
 * Reads the AMQP properties that describe a message: `type` becomes the entry's type, and `content_type` its
 * header `content-type`. A property counts only where no `rlog-` header gives that value. An empty property
 * is absent, because some libraries send every property.
 */
import type { RequestFault } from '#http/problem';
import { idFault, type NewEntry } from '#protocol/entry';
import { headersFault } from '#protocol/stream';
import { ENTRY_HEADERS, NOT_UTF8 } from './entry-headers';

const CONTENT_TYPE = 'content-type';

interface Properties {
  readonly type?: string | undefined;
  readonly contentType?: string | undefined;
}

/**
 * Returns the entry with the valid properties added, and the faults of the others.
 * @param entry the valid entry that the body and the headers give
 */
export function withProperties(
  entry: NewEntry,
  { type, contentType }: Properties,
): { readonly entry: NewEntry; readonly faults: readonly RequestFault[] } {
  const added = { type: entry.type, headers: entry.headers };
  const faults: RequestFault[] = [];
  if (type && entry.type === undefined) {
    const fault = type.includes('\ufffd') ? NOT_UTF8 : idFault(type);
    if (fault === null) added.type = type;
    else faults.push({ path: 'type', message: `${fault}, unless ${ENTRY_HEADERS.type} gives the entry's type` });
  }
  if (contentType && entry.headers?.[CONTENT_TYPE] === undefined) {
    const headers = { [CONTENT_TYPE]: contentType, ...entry.headers };
    const limit = headersFault(headers);
    if (contentType.includes('\ufffd')) faults.push({ path: 'content_type', message: NOT_UTF8 });
    else if (limit === null) added.headers = headers;
    else faults.push({ path: ENTRY_HEADERS.headers, message: `${limit}, including content_type` });
  }
  return { entry: { ...entry, ...added }, faults };
}
