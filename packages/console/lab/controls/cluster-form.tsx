/** Renders the form that opens a new cluster of the size and kind that the user chooses. */

import type { Setup } from '../cluster/setup';
import { SIZES } from '../cluster/sizes';

const LEADERS: readonly (readonly [Setup['leaders'], string])[] = [
  ['master', 'One master'],
  ['standby', 'Master and standby'],
  ['any', 'Any node may lead'],
];

/** Seeds stay below this limit, so that they are short in a link. */
const SEED_MAX = 1_000_000;

/** `setup` supplies the values that are selected at first. */
export function ClusterForm({ setup }: { readonly setup: Setup }) {
  const open = (form: HTMLFormElement) => {
    const fields = new FormData(form);
    const seed = Math.floor(Math.random() * SEED_MAX);
    location.hash = `#lab?nodes=${fields.get('nodes')}&leaders=${fields.get('leaders')}&seed=${seed}`;
  };
  return (
    <form
      class="lab-line"
      onSubmit={(event) => {
        event.preventDefault();
        open(event.currentTarget);
      }}
    >
      <select class="lab-size" name="nodes" aria-label="Nodes">
        {SIZES.map((nodes) => (
          <option key={nodes} value={nodes} selected={nodes === setup.nodes}>
            {nodes === 1 ? '1 node' : `${nodes} nodes`}
          </option>
        ))}
      </select>
      <select class="lab-leaders" name="leaders" aria-label="Who may lead">
        {LEADERS.map(([value, word]) => (
          <option key={value} value={value} selected={value === setup.leaders}>
            {word}
          </option>
        ))}
      </select>
      <button type="submit">New cluster</button>
    </form>
  );
}
