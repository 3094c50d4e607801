/**
 * Shows the panel "Last minutes": charts of the throughput, the latency by write concern, and each node's
 * lag.
 */
import { useMemo, useState } from 'preact/hooks';
import type { ClusterView } from '#console/model/view';
import { count, duration, rate } from '../format';
import { Chart } from '../parts/chart';
import { Panel } from '../parts/panel';
import { useConsole } from '../state/console-state';
import { concerns, lag, latency, nodesOf, type Sample, throughput, times } from '../state/samples';

export function Time({ view: { master } }: { readonly view: ClusterView }) {
  const samples = useConsole().samples.value;
  const [percent, setPercent] = useState(50);
  // The charts are memoized, because this component renders for every new state, and samples change less
  // often.
  const charts = useMemo(
    () => <Charts samples={samples} master={master} percent={percent} />,
    [samples, master, percent],
  );
  const choice = (
    <span class="controls">
      {[50, 99].map((each) => (
        <button
          key={each}
          type="button"
          class="button-small"
          aria-pressed={each === percent}
          onClick={() => setPercent(each)}
        >
          Latency p{each}
        </button>
      ))}
    </span>
  );
  return (
    <Panel title="Last minutes" area="area-time" aside={choice}>
      {charts}
    </Panel>
  );
}

interface ChartsProps {
  readonly samples: readonly Sample[];
  readonly master: string | null;
  readonly percent: number;
}

function Charts({ samples, master, percent }: ChartsProps) {
  const seconds = times(samples);
  const latencies = concerns(samples)
    .map((w) => ({ name: `w=${w}`, curve: latency(samples, w, percent / 100) }))
    .filter(({ curve }) => curve.some((ms) => ms !== null));
  const lags = nodesOf(samples)
    .filter((node) => node !== master)
    .map((node) => ({ name: node, curve: lag(samples, node) }));
  return (
    <div class="charts">
      <Chart
        title="Entries per second"
        times={seconds}
        lines={[{ name: 'appended', curve: throughput(samples) }]}
        format={rate}
        minTop={5}
      />
      <Chart
        title={`Latency p${percent} by requested write concern`}
        times={seconds}
        lines={latencies}
        format={duration}
        minTop={5}
      />
      <Chart title="Entries behind the master" times={seconds} lines={lags} format={count} minTop={5} />
    </div>
  );
}
