/**
 * Navigates for the forms and buttons of the Messages and Streams views. A browser ignores a navigation to
 * the current fragment, but a user who repeats a search expects a fresh result.
 */
import { type ReadonlySignal, signal } from '@preact/signals';

const count = signal(0);

/** The number of navigations that have led to the current URL again. Each one repeats the page's reads. */
export const repeats: ReadonlySignal<number> = count;

export function navigate(hash: string): void {
  const former = location.hash;
  location.hash = hash;
  if (location.hash === former) count.value += 1;
}
