/**
 * Draws the comparison with other systems as one SVG: a panel of bars for each load, with rates on the left
 * and latencies on the right. It has a background of its own and follows the reader's colour scheme, so it is
 * legible on any page.
 */
import { type AccessResult, type LoadName, ORDERED, type PeersRun } from '../peers/peer';
import { BASELINE, medianOf } from '../peers/ratios';
import { text } from './plot';
import { shown } from './report';

interface Column {
  readonly title: string;
  readonly panels: readonly (readonly [title: string, load: LoadName])[];
}

interface Bar {
  readonly name: string;
  readonly value: number;
  readonly isOurs: boolean;
}

const COLUMNS: readonly Column[] = [
  {
    title: '64 callers, calls per second: longer is better',
    panels: [
      ['Append an event', 'single'],
      ['Read a stream, then append to it', 'update'],
      ["Emmett's command handler", 'command'],
      ['Read 20 events', 'read'],
      ['Read 200 events of a hot stream', 'readLong'],
    ],
  },
  {
    title: 'One caller, median in ms: shorter is better',
    panels: [
      ['Append an event', 'one'],
      ['Read a stream, then append to it', 'updateOne'],
      ["Emmett's command handler", 'commandOne'],
      ['Read 20 events', 'readOne'],
    ],
  },
];

/** The systems that sync two copies before they answer, as we do. */
const PEERS = [BASELINE, 'etcd', 'NATS JetStream'];

/** In pixels. */
const LAYOUT = { margin: 20, column: 410, name: 180, bar: 165, line: 19, gap: 14, top: 62 };

const STYLE = `<style>
text { fill: #1f2328 } .page { fill: #ffffff } .ours { fill: #0969da } .peer { fill: #8c959f }
@media (prefers-color-scheme: dark) {
text { fill: #e6edf3 } .page { fill: #0d1117 } .ours { fill: #58a6ff } .peer { fill: #7d8590 }
}
</style>`;

export function comparisonChart(run: PeersRun): string {
  const { margin, column, top } = LAYOUT;
  const columns = COLUMNS.map((each, at) => drawColumn(run, each, margin + at * column));
  const [width, height] = [2 * margin + COLUMNS.length * column, Math.max(top, ...columns.map(({ end }) => end))];
  const parts = [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" viewBox="0 0 ${width} ${height}" font-family="sans-serif" font-size="12">`,
    `<title>replicated-log and other systems: rates of 64 callers, and latencies of one</title>`,
    STYLE,
    `<rect class="page" width="${width}" height="${height}" rx="6"/>`,
    ...columns.flatMap(({ drawn }) => drawn),
    '</svg>',
  ];
  return `${parts.join('\n')}\n`;
}

function drawColumn(run: PeersRun, { title, panels }: Column, x: number): { drawn: string[]; end: number } {
  const { line, gap, top } = LAYOUT;
  const drawn = [text(x, top - 2 * gap - 4, title, 'start', 'font-size="14" font-weight="bold"')];
  let y = top;
  for (const [subject, load] of panels) {
    const bars = barsOf(run, load);
    const longest = Math.max(...bars.map(({ value }) => value));
    drawn.push(text(x, y, subject, 'start', 'font-weight="bold"'));
    drawn.push(...bars.map((bar, at) => drawBar(bar, longest, { x, y: y + (at + 1) * line })));
    y += (bars.length + 1) * line + gap;
  }
  return { drawn, end: y - gap };
}

/** @param y of the baseline of its text */
function drawBar({ name, value, isOurs }: Bar, longest: number, { x, y }: { x: number; y: number }): string {
  const [start, length] = [x + LAYOUT.name, (LAYOUT.bar * value) / longest];
  return [
    text(start - 8, y, name, 'end'),
    `<rect class="${isOurs ? 'ours' : 'peer'}" x="${start}" y="${y - 11}" width="${length.toFixed(1)}" height="13" rx="2"/>`,
    text(start + length + 6, y, shown(value), 'start'),
  ].join('');
}

/** Ours first, through the client library. */
function barsOf({ systems }: PeersRun, load: LoadName): Bar[] {
  const barOf = (title: string, access: AccessResult, isOurs: boolean): Bar[] => {
    const value = medianOf(access, load);
    const name = access.name === ORDERED ? `${title}, ordered` : title;
    return value === 0 ? [] : [{ name, value, isOurs }];
  };
  const ours = systems
    .slice(0, 1)
    .flatMap(({ title, accesses }) => accesses.slice(0, 1).flatMap((access) => barOf(title, access, true)));
  const peers = PEERS.flatMap((title) =>
    (systems.find((system) => system.title === title)?.accesses ?? []).flatMap((access) => barOf(title, access, false)),
  );
  return [...ours, ...peers];
}
