/**
 * Shows an input field for a numeric setting, such as the rate of an injected fault. The setting is stored in
 * the *source*, which is the live or simulated cluster.
 *
 * The field shows the source's value, except while the user is editing a draft. Pressing Enter or leaving the
 * field submits the draft to the source, and Escape discards it.
 */
import { useEffect, useRef, useState } from 'preact/hooks';
import { count } from '../format';
import { useConsole } from '../state/console-state';

interface NumberFieldProps {
  readonly label: string;
  readonly unit: string;
  readonly value: number;
  readonly max: number;
  readonly disabled: boolean;
  /** Submits a new value, and resolves with whether the source accepted it. */
  readonly onChange: (value: number) => Promise<boolean>;
}

/**
 * The source's state may still have the old value after a change was accepted. The field keeps showing the
 * submitted value for at most this time.
 */
const KEEP_SUBMITTED_MS = 1000;

export function NumberField({ label, unit, value, max, disabled, onChange }: NumberFieldProps) {
  const state = useConsole();
  /**
   * The text that the user is typing, or a submitted text that the source does not report yet. Null means
   * that the field shows `value`.
   */
  const [draft, setDraft] = useState<string | null>(null);
  const submitted = useRef<number>(undefined);
  const dropTimer = useRef<ReturnType<typeof setTimeout>>(undefined);

  const dropDraft = () => {
    clearTimeout(dropTimer.current);
    submitted.current = undefined;
    setDraft(null);
  };
  // A new value from the source replaces a submitted draft, but not a draft that the user is still typing.
  useEffect(() => {
    if (submitted.current !== undefined) dropDraft();
  }, [value]);
  useEffect(() => () => clearTimeout(dropTimer.current), []);

  const submit = async (field: HTMLInputElement) => {
    const wanted = field.valueAsNumber;
    if (draft === null || wanted === submitted.current) return;
    const limits = `${label} must be a whole number from 0 to ${count(max)} ${unit}.`;
    if (!field.checkValidity()) {
      state.notify(limits);
      // The user can correct the draft after Enter. After leaving the field, it must show the true value.
      return field === document.activeElement ? undefined : dropDraft();
    }
    state.dismiss(limits);
    if (Number.isNaN(wanted) || wanted === value) return dropDraft();
    submitted.current = wanted;
    if (await onChange(wanted)) dropTimer.current = setTimeout(dropDraft, KEEP_SUBMITTED_MS);
    else dropDraft();
  };
  const editDraft = (text: string) => {
    clearTimeout(dropTimer.current);
    submitted.current = undefined;
    setDraft(text);
  };
  return (
    <label class={value > 0 ? 'number number-on' : 'number'}>
      <span class="number-label">{label}</span>
      <input
        type="number"
        inputMode="numeric"
        min={0}
        max={max}
        step={1}
        disabled={disabled}
        value={draft ?? String(value)}
        onInput={(event) => editDraft(event.currentTarget.value)}
        onBlur={(event) => void submit(event.currentTarget)}
        onKeyDown={(event) => {
          if (event.key === 'Enter') void submit(event.currentTarget);
          if (event.key === 'Escape') dropDraft();
        }}
      />
      <span class="number-unit" aria-hidden="true">
        {unit}
      </span>
    </label>
  );
}
