/** Shows the panel "Exposure": the entries that could be lost if disks failed at this moment. */
import type { ClusterView, SeqRange } from '#console/model/view';
import { count, duration, range } from '../format';
import { Panel } from '../parts/panel';
import { useConsole } from '../state/console-state';
import { hrefOf } from '../state/route';

export function Exposure({ view: { exposure, head } }: { readonly view: ClusterView }) {
  const last = (entries: number): SeqRange | null => (entries > 0 ? { from: head - entries + 1, to: head } : null);
  return (
    <Panel
      title="Exposure"
      area="area-exposure"
      aside={
        exposure !== null && (
          <span class="quiet">
            {exposure.belowMajority === 0
              ? 'A majority holds every entry.'
              : exposure.oldestMs !== null && `The oldest one was appended ${duration(exposure.oldestMs)} ago.`}
          </span>
        )
      }
    >
      {exposure === null ? (
        <p class="empty">Only the master knows this, and no master reports.</p>
      ) : (
        <dl class="exposed">
          <Exposed name="On the master only" entries={last(exposure.masterOnly)} />
          <Exposed name="Not committed" entries={last(exposure.belowMajority)} />
        </dl>
      )}
    </Panel>
  );
}

function Exposed({ name, entries }: { readonly name: string; readonly entries: SeqRange | null }) {
  const { shown, source } = useConsole();
  const show = () => {
    if (entries !== null) shown.value = { ...entries };
    if (source.kind === 'live') location.hash = hrefOf('overview');
  };
  return (
    <div>
      <dt>{name}</dt>
      <dd class={entries === null ? 'exposed-none' : 'exposed-some'}>
        {entries === null ? 0 : count(entries.to - entries.from + 1)}
      </dd>
      {entries !== null && (
        <dd>
          <button type="button" class="button-small" onClick={show}>
            {range(entries)}
            <span class="hidden">: show in the lanes</span>
          </button>
        </dd>
      )}
    </div>
  );
}
