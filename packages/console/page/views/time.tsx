/** The last minutes: entries a second, latencies by write concern, and how far each node is behind. */
import { useMemo } from 'preact/hooks';
import type { ClusterView } from '#console/model/view';
import { count, duration, rate } from '../format';
import { Chart } from '../parts/chart';
import { Panel } from '../parts/panel';
import { useConsole } from '../state/console-state';
import { concerns, lag, latency, nodesOf, type Sample, throughput, times } from '../state/samples';

export function Time({ view: { master } }: { readonly view: ClusterView }) {
  const samples = useConsole().samples.value;
  // Samples come once a second, states more often.
  const charts = useMemo(() => <Charts samples={samples} master={master} />, [samples, master]);
  return (
    <Panel title="Last minutes" area="area-time">
      {charts}
    </Panel>
  );
}

function Charts({ samples, master }: { readonly samples: readonly Sample[]; readonly master: string | null }) {
  const seconds = times(samples);
  const latencies = concerns(samples).flatMap((w) =>
    [0.5, 0.99].map((share) => ({ name: `${w} p${share * 100}`, curve: latency(samples, w, share) })),
  );
  const lags = nodesOf(samples)
    .filter((node) => node !== master)
    .map((node) => ({ name: node, curve: lag(samples, node) }));
  return (
    <div class="charts">
      <Chart
        title="Entries per second"
        times={seconds}
        lines={[{ name: 'appended', curve: throughput(samples) }]}
        write={rate}
        least={5}
      />
      <Chart title="Latency by write concern" times={seconds} lines={latencies} write={duration} least={5} />
      <Chart title="Entries behind the master" times={seconds} lines={lags} write={count} least={5} />
    </div>
  );
}
