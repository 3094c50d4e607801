/**
 * Shows a violated invariant, if any. For a run of `npm run sim`, also shows its profile, trace and final
 * hash.
 */
import type { LabStatus } from '../play/calls';

export function RunReport({ status }: { readonly status: LabStatus }) {
  const { run, hash, failure, isOver, recent } = status;
  return (
    <>
      {failure !== null && <p class="lab-problem">{failure}</p>}
      {run !== null && isOver && failure === null && (
        <p>The run has ended with the hash {hash}, and no invariant was violated.</p>
      )}
      {run !== null && (
        <details>
          <summary>The run’s profile and raw trace</summary>
          <pre class="lab-run scrolls">{[run, ...recent].join('\n')}</pre>
        </details>
      )}
    </>
  );
}
