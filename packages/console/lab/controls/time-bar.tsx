/**
 * Renders the controls of simulated time: play, pause, single steps, the slider, the speed and the recorder.
 */
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { LabSource } from '../lab-source';
import type { LabStatus } from '../play/calls';
import { useAct } from './use-act';

/** The speeds on offer, in simulated milliseconds per real millisecond. */
const SPEEDS: readonly (readonly [number, string])[] = [
  [0.01, '1/100 speed'],
  [0.1, '1/10 speed'],
  [1, 'Real time'],
  [10, '10 × faster'],
  [100_000, 'Fastest'],
];

interface TimeBarProps {
  readonly lab: LabSource;
  readonly status: LabStatus;
}

export function TimeBar({ lab, status }: TimeBarProps) {
  const act = useAct(lab);
  const { nowMs, furthestMs, isPlaying, isOver, speed, stepsPerSecond, scene, setup } = status;
  return (
    <div class="lab-line lab-clock">
      <button
        type="button"
        class="button-strong lab-play"
        disabled={isOver}
        onClick={() => act(() => (isPlaying ? lab.call('pause') : lab.call('play')))}
      >
        {isPlaying ? 'Pause' : 'Play'}
      </button>
      <button type="button" disabled={nowMs === 0} onClick={() => act(() => lab.call('stepBack'))}>
        Step back
      </button>
      <button type="button" disabled={isOver} onClick={() => act(() => lab.call('step'))}>
        Step
      </button>
      <input
        class="lab-slider"
        type="range"
        aria-label="Simulated time"
        aria-valuetext={inSeconds(nowMs)}
        min={0}
        max={Math.max(furthestMs, 1)}
        step={1}
        value={nowMs}
        onInput={({ currentTarget }) => act(() => lab.call('seek', currentTarget.valueAsNumber))}
      />
      <output class="lab-time" title={`${Math.round(stepsPerSecond).toLocaleString('en')} steps per second`}>
        {inSeconds(nowMs)}
      </output>
      <select
        class="lab-speed"
        aria-label="Speed"
        value={speed}
        onChange={({ currentTarget }) => act(() => lab.call('setSpeed', Number(currentTarget.value)))}
      >
        {SPEEDS.map(([value, word]) => (
          <option key={value} value={value}>
            {word}
          </option>
        ))}
      </select>
      <button
        type="button"
        title="Slows time down while a batch, an ack or a vote travels"
        aria-pressed={status.isSlowMotion}
        disabled={setup === null}
        onClick={() => act(() => lab.call('setSlowMotion', !status.isSlowMotion))}
      >
        Slow motion
      </button>
      {scene === null && setup !== null && <Recorder key={status.openings} lab={lab} nowMs={nowMs} />}
    </div>
  );
}

/**
 * Renders the button that makes a link to a recording. The link holds all acts since the cluster started, and
 * opens at the time at which the user pressed "Record".
 */
function Recorder({ lab, nowMs }: { readonly lab: LabSource; readonly nowMs: number }) {
  const act = useAct(lab);
  const [fromMs, setFrom] = useState<number | null>(null);
  const [link, setLink] = useState<string | null>(null);
  const field = useRef<HTMLInputElement>(null);
  useLayoutEffect(() => field.current?.select(), [link]);
  const finish = async (from: number) => {
    const made = `${location.href.split('#')[0]}${await lab.call('link', Math.min(from, nowMs))}`;
    setFrom(null);
    setLink(made);
  };
  const begin = () => {
    setFrom(nowMs);
    setLink(null);
  };
  return (
    <>
      <button
        type="button"
        aria-pressed={fromMs !== null}
        onClick={() => (fromMs === null ? begin() : act(() => finish(fromMs)))}
      >
        {fromMs === null ? 'Record' : 'Make the link'}
      </button>
      {link !== null && (
        <input class="lab-link" readOnly aria-label="Link to what was recorded" value={link} ref={field} />
      )}
    </>
  );
}

function inSeconds(ms: number): string {
  return `${(ms / 1_000).toFixed(3)} s`;
}
