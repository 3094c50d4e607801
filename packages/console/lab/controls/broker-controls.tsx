/** Renders the controls that inject broker faults, set the background load, and heal all faults. */
import type { Act } from '../cluster/acts';
import type { LabSource } from '../lab-source';
import type { LabStatus } from '../play/calls';
import { useAct } from './use-act';

/** The loads on offer, in appends per second. */
const LOADS = [0, 10, 100, 1_000, 5_000];

interface BrokerControlsProps {
  readonly lab: LabSource;
  readonly status: LabStatus;
}

export function BrokerControls({ lab, status }: BrokerControlsProps) {
  const act = useAct(lab);
  const { broker, load } = status;
  const button = (word: string, chosen: Act, isOn?: boolean) => (
    <button type="button" class="button-small" aria-pressed={isOn} onClick={() => act(() => lab.perform(chosen))}>
      {word}
    </button>
  );
  return (
    <div class="lab-broker">
      <div class="lab-line">
        <span class="quiet">Broker</span>
        {broker.isUp ? (
          <>
            {button('Stop', { do: 'stop broker', losesData: false })}
            {button('Stop and lose its data', { do: 'stop broker', losesData: true })}
            {button('Block publishers', { do: 'block publishers', isBlocked: !broker.isBlocked }, broker.isBlocked)}
            {button('Forget who has the lock', { do: 'forget lock' })}
          </>
        ) : (
          button('Start', { do: 'start broker' })
        )}
      </div>
      <div class="lab-line">
        <label class="lab-line">
          <span class="quiet">Load</span>
          <select
            value={load}
            onChange={({ currentTarget }) =>
              act(() => lab.perform({ do: 'load', perSecond: Number(currentTarget.value), w: 'majority' }))
            }
          >
            {LOADS.map((perSecond) => (
              <option key={perSecond} value={perSecond}>
                {perSecond === 0 ? 'none' : `${perSecond.toLocaleString('en')} appends/s`}
              </option>
            ))}
          </select>
        </label>
        {button('Heal all', { do: 'heal' })}
      </div>
    </div>
  );
}
