/** Appends one unit through a master's port, and resolves with its outcome. */
import type { Outcome } from '#master/core/append';

/** @param request an entry with its parameters, or `entries` with theirs */
export function appendUnit(master, request, client): Promise<Outcome> {
  const run = { at: 0, entries: [request], isBulk: 'entries' in request, ...request };
  return new Promise((resolve, failed) =>
    master.append([run], client, { onOutcome: (_at, _count, outcome) => resolve(outcome), failed }),
  );
}
