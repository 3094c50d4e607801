/**
 * Shows a state as a coloured shape. Screen readers skip the shape, so the caller must also name the state.
 */
import type { JSX } from 'preact';
import type { Tone } from '../state/node-states';

const SHAPES: Readonly<Record<Tone, JSX.Element>> = {
  good: <circle cx="6" cy="6" r="5" />,
  warning: <path d="M6 .8 11.600 11H.4z" />,
  bad: <path d="M1.200 1.200h9.600v9.600H1.200z" />,
  busy: <path d="M6 1a5 5 0 0 1 0 10zM6 1.750a4.250 4.250 0 0 0 0 8.500" class="mark-half" />,
  idle: <circle cx="6" cy="6" r="4.100" class="mark-ring" />,
  odd: <path d="M6 .3 11.700 6 6 11.700.3 6z" />,
};

export function StateMark({ tone }: { readonly tone: Tone }) {
  return (
    <svg class={`mark tone-${tone}`} viewBox="0 0 12 12" aria-hidden="true">
      {SHAPES[tone]}
    </svg>
  );
}
