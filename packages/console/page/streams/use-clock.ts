/** A lease expires and an entry ages without a new entry, so the clock decides when to read consumers again. */
import { useEffect, useState } from 'preact/hooks';

const REFRESH_MS = 1_000;

/** A number that changes every second. */
export function useClock(): number {
  const [revision, setRevision] = useState(0);
  useEffect(() => {
    const timer = setInterval(() => setRevision((last) => last + 1), REFRESH_MS);
    return () => clearInterval(timer);
  }, []);
  return revision;
}
