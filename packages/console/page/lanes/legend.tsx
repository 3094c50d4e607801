/** Shows the legend of the lanes. Its samples are painted by the same function as the cells. */
import { useLayoutEffect, useRef } from 'preact/hooks';
import { colours, theme } from '../parts/colours';
import type { CellState } from './cells';
import { CELL_HEIGHT, COLOUR_NAMES, paintCell } from './paint';

const WORDS: Readonly<Record<CellState, string>> = {
  committed: 'Committed',
  held: 'Held, commit not known',
  buffered: 'Held out of order',
  fetching: 'Catching up',
  missing: 'Missing',
  cut: 'Truncated',
  other: 'Differs from the master',
};

export function Legend() {
  return (
    <ul class="legend" aria-label="Legend">
      {Object.entries(WORDS).map(([state, word]) => (
        <li key={state}>
          <Sample state={state as CellState} />
          {word}
        </li>
      ))}
      <li>e2: epoch 2</li>
      <li>Red underline: replaces a truncated entry</li>
    </ul>
  );
}

const WIDTH = 16;

function Sample({ state }: { readonly state: CellState }) {
  const canvas = useRef<HTMLCanvasElement>(null);
  const shownTheme = theme.value;
  // The effect depends on the theme, so that the colours are read again when the theme changes.
  useLayoutEffect(() => {
    const brush = canvas.current?.getContext('2d');
    if (!brush) return;
    brush.setTransform(SHARPNESS, 0, 0, SHARPNESS, 0, 0);
    brush.clearRect(0, 0, WIDTH, CELL_HEIGHT);
    paintCell(brush, { x: 0, y: 0, width: WIDTH }, state, colours(COLOUR_NAMES));
  }, [state, shownTheme]);
  return (
    <span aria-hidden="true">
      <canvas class="legend-sample" ref={canvas} width={WIDTH * SHARPNESS} height={CELL_HEIGHT * SHARPNESS} />
    </span>
  );
}

/** The number of canvas pixels per CSS pixel. */
const SHARPNESS = 2;
