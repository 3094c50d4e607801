/**
 * Shows an input field for a numeric setting, such as the rate of an injected fault. The setting is stored in
 * the *source*, which is the live or simulated cluster.
 *
 * The field shows the source's value, except while the user is editing a draft. The browser's `change` event
 * submits the draft: it follows Enter, leaving the field, and each step of an arrow key. Escape discards it.
 */
import { useEffect, useRef, useState } from 'preact/hooks';
import { count } from '../format';
import { useConsole } from '../state/console-state';

interface NumberFieldProps {
  readonly label: string;
  /** A sentence that says what the setting does. */
  readonly help: string;
  readonly unit: string;
  readonly value: number;
  readonly max: number;
  readonly disabled: boolean;
  /** Submits a new value, and resolves with whether the source accepted it. */
  readonly onChange: (value: number) => Promise<boolean>;
}

/**
 * The source's state reports a change only after a while. The field keeps showing the submitted value for at
 * most this time.
 */
const KEEP_SUBMITTED_MS = 1000;

export function NumberField({ label, help, unit, value, max, disabled, onChange }: NumberFieldProps) {
  const state = useConsole();
  /**
   * The text that the user is typing, or a submitted text that the source does not report yet. Null means
   * that the field shows `value`.
   */
  const [draft, setDraft] = useState<string | null>(null);
  const submitted = useRef<number>(undefined);
  const dropTimer = useRef<ReturnType<typeof setTimeout>>(undefined);
  const send = useLatestOnly(onChange);

  const dropDraft = () => {
    clearTimeout(dropTimer.current);
    submitted.current = undefined;
    setDraft(null);
  };
  // The report of an earlier step must not replace the draft, or the next step would start from there.
  useEffect(() => {
    if (submitted.current === value) dropDraft();
  }, [value]);
  useEffect(() => () => clearTimeout(dropTimer.current), []);

  const submit = async (field: HTMLInputElement) => {
    const wanted = field.valueAsNumber;
    const limits = `${label} must be a whole number from 0 to ${count(max)} ${unit}.`;
    // The draft stays, so that the user can correct it.
    if (!field.checkValidity()) return state.notify(limits);
    state.dismiss(limits);
    if (Number.isNaN(wanted)) return dropDraft();
    submitted.current = wanted;
    dropTimer.current = setTimeout(dropDraft, KEEP_SUBMITTED_MS);
    if (!(await send(wanted)) && submitted.current === wanted) dropDraft();
  };
  const editDraft = (text: string) => {
    clearTimeout(dropTimer.current);
    submitted.current = undefined;
    setDraft(text);
  };
  return (
    <label class={value > 0 ? 'number number-on' : 'number'} title={help}>
      <span class="number-label">{label}</span>
      <input
        type="number"
        inputMode="numeric"
        min={0}
        max={max}
        step={1}
        disabled={disabled}
        aria-description={help}
        value={draft ?? String(value)}
        onInput={(event) => editDraft(event.currentTarget.value)}
        onChange={(event) => void submit(event.currentTarget)}
        onBlur={() => {
          if (submitted.current === undefined) dropDraft();
        }}
        onKeyDown={(event) => {
          if (event.key === 'Escape') dropDraft();
        }}
      />
      <span class="number-unit" aria-hidden="true">
        {unit}
      </span>
    </label>
  );
}

/**
 * Returns a function that passes one value at a time to `onChange`, because concurrent requests could arrive
 * out of order. A waiting value that a newer one has replaced is skipped, and counts as accepted.
 */
function useLatestOnly(onChange: NumberFieldProps['onChange']): NumberFieldProps['onChange'] {
  const last = useRef(Promise.resolve(true));
  return (value) => {
    const run = async (): Promise<boolean> => last.current !== queued || onChange(value);
    const queued: Promise<boolean> = last.current.then(run, run);
    last.current = queued;
    return queued;
  };
}
