/** Turns the samples of a soak into results and plots. */
import { digits } from '../digits';
import { median } from '../load/histogram';
import type { Measurement, RowResult, Series } from '../row';
import { type Growth, growthsOf, lostSlots, type Probed, QUANTITIES, type Quantity, settledOf } from './rules';

export const MEMORY_TITLE = 'memory of a node under a long load (RssAnon)';
/** The p99 of the worst interval, in medians of the intervals' p99s. */
const [FLOOR, GOAL] = [10, 5];

/** One interval of the soak. The latencies and `machine` describe its part without faults. */
export interface Sample extends Probed {
  /** The start and the end of the part without faults, in milliseconds of the wall clock. */
  readonly from: number;
  readonly to: number;
  /** The minutes of load up to the end of the interval. */
  readonly minute: number;
  readonly p50: number;
  readonly p99: number;
  /** The RssAnon of the node that needs most. */
  readonly memoryMib: number;
  /** The state of the machine, in words. */
  readonly machine: string;
}

/** Returns the sample with the highest p99. */
export function worstOf(samples: readonly Sample[]): Sample {
  return samples.reduce((worst, sample) => (sample.p99 > worst.p99 ? sample : worst));
}

/**
 * @param load describes the load
 * @param worstNotes describes what happened in the worst interval
 */
export function measurementOf(
  samples: readonly Sample[],
  load: readonly string[],
  worstNotes: readonly string[],
): Measurement {
  const growths = QUANTITIES.map((quantity) => growthRow(quantity, growthsOf(samples, quantity)));
  return {
    rows: [memoryRow(samples, load), latencyRow(samples, worstNotes), ...growths, slotsRow(samples)],
    series: [
      memorySeries(samples),
      ...latencySeries(samples),
      ...QUANTITIES.flatMap((each) => nodeSeries(samples, each)),
    ],
  };
}

function memoryRow(samples: readonly Sample[], load: readonly string[]): RowResult {
  const settled = settledOf(samples).map(({ memoryMib }) => memoryMib);
  const half = Math.floor(settled.length / 2);
  const [before, after] = [settled.slice(0, half), settled.slice(half)].map((some) => Math.max(...some));
  const notes = [...load, `most in the first half, once settled, ${before} MiB, in the second ${after} MiB`];
  const row = { id: 'soak', title: MEMORY_TITLE, value: Math.max(...settled), unit: 'MiB', floor: 250, goal: 150 };
  return { ...row, lessIsBetter: true, notes };
}

function latencyRow(samples: readonly Sample[], notes: readonly string[]): RowResult {
  const middle = median(samples.map(({ p99 }) => p99));
  const { minute, p99 } = worstOf(samples);
  const value = digits(p99 / Math.max(middle, Number.EPSILON));
  const worst = `the worst ended at minute ${minute}: p99 ${p99} ms; the median of the p99s is ${digits(middle)} ms`;
  const [id, title] = ['soak-p99', 'p99 of the worst interval, relative to the median one'];
  return {
    id,
    title,
    value,
    ratio: value,
    unit: '×',
    floor: FLOOR,
    goal: GOAL,
    lessIsBetter: true,
    notes: [worst, ...notes],
  };
}

/** The allowance of the rule is both the floor and the goal. */
function growthRow({ id, name, unit }: Quantity, growths: readonly Growth[]): RowResult {
  const value = digits(Math.max(0, ...growths.map(({ early, late }) => late - early)));
  const allowed = digits(growths[0]?.allowed ?? 0);
  const notes = growths.map(({ node, early, late }) => `${node}: from ${digits(early)} to ${digits(late)} ${unit}`);
  const title = `growth of a node's ${name}`;
  return { id: `soak-${id}`, title, value, unit, floor: allowed, goal: allowed, lessIsBetter: true, notes };
}

function slotsRow(samples: readonly Sample[]): RowResult {
  const nodes = samples.flatMap((sample) => sample.nodes);
  const value = Math.max(0, ...nodes.map(lostSlots));
  const title = "readers' slots that an idle node has not freed";
  return { id: 'soak-slots', title, value, unit: 'slots', floor: 0, goal: 0, lessIsBetter: true };
}

function memorySeries(samples: readonly Sample[]): Series {
  const points = samples.map(({ minute: x, memoryMib: y }) => ({ x, y }));
  return { id: 'soak', title: 'Memory under a long load', x: 'minutes', y: 'MiB, the node that needs most', points };
}

function nodeSeries(samples: readonly Sample[], { id, name, unit, of }: Quantity): Series[] {
  return (samples[0]?.nodes ?? []).map(({ node }) => {
    const points = samples.flatMap(({ minute, nodes }) =>
      nodes.filter((state) => state.node === node).map((state) => ({ x: minute, y: digits(of(state)) })),
    );
    return { id: `soak-${id}-${node}`, title: `Soak ${id}: ${node}`, x: 'minutes', y: `${unit}, ${name}`, points };
  });
}

/** The p99s, and where the floor and the goal lie. */
function latencySeries(samples: readonly Sample[]): Series[] {
  const middle = median(samples.map(({ p99 }) => p99));
  const line = (name: string, yOf: (sample: Sample) => number): Series => {
    const points = samples.map((sample) => ({ x: sample.minute, y: yOf(sample) }));
    const title = `Latency under a long load: ${name}`;
    return { id: `soak-${name}`, title, x: 'minutes', y: 'ms, w=2, without faults', points };
  };
  return [
    line('p99 of each minute', ({ p99 }) => p99),
    line(`floor, ${FLOOR} medians`, () => FLOOR * middle),
    line(`goal, ${GOAL} medians`, () => GOAL * middle),
    line('p50 of each minute', ({ p50 }) => p50),
  ];
}
