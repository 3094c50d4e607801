/**
 * Remembers the selections by headers that this process has erased. A blank has no headers, so a repeated
 * request matches nothing, just like a misspelt one. The log cannot tell them apart, because it must keep
 * nothing that is derived from a header's value.
 */
import { hash } from 'node:crypto';
import type { EraseRequest } from './request';

/** The oldest selection is forgotten first. All of them take about 1 MB. */
const SELECTIONS_MAX = 10_000;

export class ErasedHeaders {
  private readonly keys = new Set<string>();

  add(request: EraseRequest): void {
    if (request.headers === null) return;
    this.keys.add(keyOf(request));
    if (this.keys.size > SELECTIONS_MAX) this.keys.delete(this.keys.values().next().value as string);
  }

  has(request: EraseRequest): boolean {
    return this.keys.has(keyOf(request));
  }
}

function keyOf({ streams, prefixes, headers }: EraseRequest): string {
  const pairs = Object.entries(headers ?? {}).map((pair) => JSON.stringify(pair));
  return hash('sha256', JSON.stringify([streams, prefixes, pairs].map((list) => list.toSorted())), 'base64');
}
