/**
 * Draws a line chart of the last minutes with uPlot.
 *
 * A screen reader gets only the title and the legend, which states the newest values as text. The curves
 * differ in their dash patterns as well as in their colours.
 */
import { useEffect, useRef } from 'preact/hooks';
import uPlot from 'uplot';
import 'uplot/dist/uPlot.min.css';
import type { Curve } from '../state/samples';
import { colours, theme } from './colours';

export interface Line {
  readonly name: string;
  readonly curve: Curve;
}

interface ChartProps {
  readonly title: string;
  /** The time of each sample, in seconds. Each curve has one value for each time. */
  readonly times: readonly number[];
  readonly lines: readonly Line[];
  /** Formats a value for the legend and the y axis. */
  readonly format: (value: number) => string;
  /** The y axis reaches at least this value. */
  readonly minTop: number;
}

const HEIGHT = 120;
const LINE_COLOURS = ['line-1', 'line-2', 'line-3', 'line-4', 'line-5'] as const;
const DASHES: readonly (readonly number[])[] = [[], [6, 3], [2, 3], [9, 3, 2, 3], [12, 4]];
/**
 * The x axis spans at least this many seconds, so that the first few samples do not race across the chart.
 */
const SPAN_S = 60;

export function Chart({ title, times, lines, format, minTop }: ChartProps) {
  const host = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot>(undefined);
  const formatter = useRef(format);
  formatter.current = format;
  const names = JSON.stringify(lines.map(({ name }) => name));
  const shownTheme = theme.value;
  const last = times.at(-1) ?? 0;
  const data = [times.map((time) => time - last), ...lines.map(({ curve }) => curve)] as uPlot.AlignedData;
  const newest = useRef(data);
  newest.current = data;

  // The plot is rebuilt when its set of lines changes, and when a new theme changes its colours.
  useEffect(() => {
    const element = host.current;
    if (element === null) return undefined;
    const chartPlot = new uPlot(
      optionsOf(JSON.parse(names), { width: element.clientWidth, minTop, format: (value) => formatter.current(value) }),
      newest.current,
      element,
    );
    plot.current = chartPlot;
    const observer = new ResizeObserver(() => chartPlot.setSize({ width: element.clientWidth, height: HEIGHT }));
    observer.observe(element);
    return () => {
      observer.disconnect();
      chartPlot.destroy();
    };
  }, [names, shownTheme]);

  useEffect(() => {
    plot.current?.setData(newest.current);
  }, [last]);

  return (
    <figure class="chart">
      <figcaption>{title}</figcaption>
      <ul class="legend">
        {lines.map(({ name, curve }, at) => (
          <li key={name}>
            <LineSample at={at} />
            <bdi>{name}</bdi> <b>{formatted(curve.at(-1), format)}</b>
          </li>
        ))}
      </ul>
      <div class="chart-plot" ref={host} aria-hidden="true" />
    </figure>
  );
}

function formatted(value: number | null | undefined, format: (value: number) => string): string {
  return value === null || value === undefined ? '–' : format(value);
}

function LineSample({ at }: { readonly at: number }) {
  return (
    <svg class={`line-sample line-${(at % LINE_COLOURS.length) + 1}`} viewBox="0 0 22 4" aria-hidden="true">
      <path d="M0 2h22" stroke-dasharray={dashOf(at).join(' ')} />
    </svg>
  );
}

/**
 * Returns the dash pattern of the line with index `at`. The patterns shift by one each time the colours
 * repeat, so that lines of the same colour look different.
 */
function dashOf(at: number): readonly number[] {
  return DASHES[(at + Math.floor(at / LINE_COLOURS.length)) % DASHES.length] ?? [];
}

interface PlotSettings extends Pick<ChartProps, 'format' | 'minTop'> {
  readonly width: number;
}

function optionsOf(names: readonly string[], { width, minTop, format }: PlotSettings): uPlot.Options {
  const colour = colours([...LINE_COLOURS, 'quiet', 'line']);
  const axis: uPlot.Axis = {
    stroke: colour.quiet,
    font: '11px system-ui, sans-serif',
    grid: { stroke: colour.line, width: 1 },
    ticks: { show: false },
  };
  return {
    width,
    height: HEIGHT,
    legend: { show: false },
    cursor: { show: false },
    padding: [6, 14, 0, 0],
    scales: {
      x: { time: false, range: (_, min) => [Math.min(min ?? 0, -SPAN_S), 0] },
      y: { range: (_, _min, max) => [0, Math.max(minTop, (max ?? 0) * 1.1)] },
    },
    axes: [
      { ...axis, size: 22, incrs: [10, 30, 60, 120], values: (_, ticks) => ticks.map(ago) },
      { ...axis, size: 64, incrs: Y_TICK_STEPS, values: (_, ticks) => ticks.map(format) },
    ],
    series: [
      {},
      ...names.map((label, at) => ({
        label,
        stroke: colour[LINE_COLOURS[at % LINE_COLOURS.length] ?? 'line-1'],
        width: 1.5,
        dash: [...dashOf(at)],
        points: { show: false },
      })),
    ],
  };
}

/** The allowed distances between the ticks of the y axis: 1, 2 and 5 × 10ⁿ. No label needs a fraction. */
const Y_TICK_STEPS = Array.from({ length: 10 }, (_, power) => [1, 2, 5].map((factor) => factor * 10 ** power)).flat();

/** Formats a tick of the x axis, such as `now`, `−30 s` or `−2 min`. */
function ago(seconds: number): string {
  if (seconds === 0) return 'now';
  return seconds % 60 === 0 ? `−${-seconds / 60} min` : `−${-seconds} s`;
}
