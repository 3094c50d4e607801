/**
 * Shows a violated invariant, if any. For a run of `npm run sim`, also shows its profile, trace and final
 * hash.
 */
import type { LabStatus } from '../play/calls';

export function RunReport({ status }: { readonly status: LabStatus }) {
  const { run: profile, hash, failure, isOver, recent: traceLines } = status;
  const isRun = profile !== null;
  return (
    <>
      {failure !== null && <p class="lab-problem">{failure}</p>}
      {isRun && isOver && failure === null && (
        <p>The run has ended with the hash {hash}, and no invariant was violated.</p>
      )}
      {isRun && (
        <details>
          <summary>The run’s profile and raw trace</summary>
          <pre class="lab-run scrolls">{[profile, ...traceLines].join('\n')}</pre>
        </details>
      )}
    </>
  );
}
