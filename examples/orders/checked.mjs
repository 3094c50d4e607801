/**
 * The check of docs/guide.md. It throws at an invalid entry, unless that is erased or listed in SKIP_SEQS.
 */
import { InvalidValueError } from 'replicated-log';

const SKIP_SEQS = (process.env.SKIP_SEQS ?? '').split(',').map(Number);

export function checked(entries) {
  return entries.filter((entry) => {
    try {
      void entry.value;
      return true;
    } catch (error) {
      if (!(error instanceof InvalidValueError)) throw error;
      if (error.reason === 'erased') return false;
      if (!SKIP_SEQS.includes(error.seq)) throw error;
      console.error(`skipped: ${error.message}`);
      return false;
    }
  });
}
