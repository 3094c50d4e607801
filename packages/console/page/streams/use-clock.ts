/**
 * Provides a timer for rereading the state of consumers. That state changes even when nothing is appended,
 * because leases expire and unhandled entries age.
 */
import { useEffect, useState } from 'preact/hooks';

const REFRESH_MS = 1_000;

/** Returns a counter that grows every `REFRESH_MS`. As the `revision` of `useRead`, it repeats the read. */
export function useClock(): number {
  const [revision, setRevision] = useState(0);
  useEffect(() => {
    const timer = setInterval(() => setRevision((last) => last + 1), REFRESH_MS);
    return () => clearInterval(timer);
  }, []);
  return revision;
}
