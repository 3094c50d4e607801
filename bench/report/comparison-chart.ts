/**
 * Draws the comparison with other systems as one SVG: a panel of bars for each load, with the fast disk on
 * the left and a slower one on the right. Reads do not sync, and follow in a band of their own. The chart has a
 * background and follows the reader's colour scheme, so it is legible on any page.
 */
import { type AccessResult, type LoadName, ORDERED, type PeersRun } from '../peers/peer';
import { BASELINE, medianOf } from '../peers/ratios';
import { text } from './plot';
import { shown } from './report';

type Panel = readonly [title: string, load: LoadName];

interface Column {
  readonly title: string;
  readonly run: PeersRun;
  readonly panels: readonly Panel[];
}

interface Bar {
  readonly name: string;
  readonly value: number;
  readonly isOurs: boolean;
}

const WRITES: readonly Panel[] = [
  ['Append, 64 callers: calls per second', 'single'],
  ['Read a stream and append, 64 callers: calls per second', 'update'],
  ['Append, one caller: median in ms, shorter is better', 'one'],
];
const READS: readonly Panel[] = [
  ['Read 20 events, 64 callers: calls per second', 'read'],
  ['Read 20 events, one caller: median in ms, shorter is better', 'readOne'],
];

/** The systems that sync two copies before they answer, as we do. */
const PEERS = [BASELINE, 'etcd', 'NATS JetStream'];

/** In pixels. */
const LAYOUT = { margin: 20, column: 410, name: 180, bar: 165, line: 19, gap: 12, heading: 26 };

const STYLE = `<style>
text { fill: #1f2328 } .page { fill: #ffffff } .ours { fill: #0969da } .peer { fill: #8c959f }
@media (prefers-color-scheme: dark) {
text { fill: #e6edf3 } .page { fill: #0d1117 } .ours { fill: #58a6ff } .peer { fill: #7d8590 }
}
</style>`;

export function comparisonChart(run: PeersRun): string {
  const { margin, column, gap } = LAYOUT;
  const disks = [run, ...(run.slowerDisks ?? []).slice(0, 1)];
  const writes = drawBand(
    disks.map((disk) => ({ title: titleOf(disk), run: disk, panels: WRITES })),
    margin + gap,
  );
  const reads = drawBand(
    READS.map((panel, at) => ({ title: at === 0 ? 'Default reads, which sync nothing' : '', run, panels: [panel] })),
    writes.end + gap,
  );
  const [width, height] = [2 * margin + 2 * column, reads.end - gap];
  const parts = [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" viewBox="0 0 ${width} ${height}" font-family="sans-serif" font-size="12">`,
    `<title>replicated-log and other systems, on a fast and a slower disk</title>`,
    STYLE,
    `<rect class="page" width="${width}" height="${height}" rx="6"/>`,
    ...writes.drawn,
    ...reads.drawn,
    '</svg>',
  ];
  return `${parts.join('\n')}\n`;
}

function titleOf({ syncDelayMs }: PeersRun): string {
  return syncDelayMs === undefined ? 'A fast disk' : `A slow disk: each sync takes ${syncDelayMs} ms more`;
}

/**
 * Draws columns side by side, with their panels in rows. Each panel has its own scale.
 *
 * @param top the baseline of the columns' titles
 */
function drawBand(columns: readonly Column[], top: number): { drawn: string[]; end: number } {
  const { margin, column, line, gap, heading } = LAYOUT;
  const xOf = (at: number): number => margin + at * column;
  const drawn = columns.map(({ title }, at) => text(xOf(at), top, title, 'start', 'font-size="15" font-weight="bold"'));
  let y = top + heading;
  for (const row of columns[0]?.panels.keys() ?? []) {
    const panels = columns.map(({ run, panels }, at) => drawPanel(run, panels[row] as Panel, xOf(at), y));
    drawn.push(...panels.flat());
    y += Math.max(...panels.map(({ length }) => length)) * line + gap;
  }
  return { drawn, end: y };
}

/** Returns one element for each line of the panel: its title, and then its bars. */
function drawPanel(run: PeersRun, [subject, load]: Panel, x: number, y: number): string[] {
  const bars = barsOf(run, load);
  const longest = Math.max(...bars.map(({ value }) => value));
  return [
    text(x, y, subject, 'start', 'font-weight="bold"'),
    ...bars.map((bar, at) => drawBar(bar, longest, { x, y: y + (at + 1) * LAYOUT.line })),
  ];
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
