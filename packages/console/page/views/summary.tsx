/**
 * Shows the state of the log at a glance: whether appends are accepted and why, and figures such as the head
 * and the number of uncommitted entries.
 */
import type { ClusterView } from '#console/model/view';
import { count, rate } from '../format';
import { StateMark } from '../parts/state-mark';
import { useConsole } from '../state/console-state';
import { headline } from '../state/headline';
import { membersOf } from '../state/node-states';
import { throughput } from '../state/samples';

export function Summary({ view }: { readonly view: ClusterView }) {
  const { tone, text, reason } = headline(view);
  const perSecond = throughput(useConsole().samples.value).at(-1) ?? null;
  const { quorum, exposure } = view;
  // `quorum` is null if no master reports. Another node's figures may be too low.
  const fromMaster = (value: number) => count(quorum === null ? null : value);
  return (
    <section class="summary" aria-label="Summary">
      <div class="verdict">
        <p class={`headline tone-${tone}`}>
          <StateMark tone={tone} />
          {text}
        </p>
        <p class="reason" title={reason}>
          {reason}
        </p>
      </div>
      <dl class="figures figures-large">
        <Figure name="Head" means="The newest entry" value={fromMaster(view.head)} />
        <Figure name="Commit" means="No failover can remove an entry up to this one" value={fromMaster(view.commit)} />
        <Figure name="Entries/s" means="New entries per second" value={perSecond === null ? '–' : rate(perSecond)} />
        <Figure name="Epoch" means="Grows with every change of master" value={fromMaster(view.epoch)} />
        <Figure
          name="Nodes up"
          means="Appends need a majority of them"
          value={quorum === null ? '–' : `${quorum.alive}/${membersOf(view).length}`}
        />
        <Figure
          name="Uncommitted"
          means="Entries that a majority does not hold yet"
          value={exposure === null ? '–' : count(exposure.belowMajority)}
        />
        <Figure
          name="Waiting"
          means="Appends whose request is open at the master"
          value={fromMaster(view.waitingCount)}
        />
      </dl>
    </section>
  );
}

interface FigureProps {
  readonly name: string;
  /** The explanation that is shown as a tooltip. */
  readonly means: string;
  readonly value: string;
}

function Figure({ name, means, value }: FigureProps) {
  return (
    <div title={means}>
      <dt>{name}</dt>
      <dd>{value}</dd>
    </div>
  );
}
