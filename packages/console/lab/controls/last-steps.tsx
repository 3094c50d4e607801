/** Lists what the nodes' machines did last, for people who know the protocol or look for a fault. */

/** @param steps the newest last; none while time passes */
export function LastSteps({ steps }: { readonly steps: readonly string[] }) {
  return (
    <details class="lab-steps">
      <summary>Last steps</summary>
      {steps.length === 0 ? (
        <p class="quiet">
          Steps are listed while the simulation is paused: time in milliseconds, node, event → effects.
        </p>
      ) : (
        <ol class="scrolls">
          {steps.map((step, at) => (
            <li key={`${at} ${step}`}>{step}</li>
          ))}
        </ol>
      )}
    </details>
  );
}
