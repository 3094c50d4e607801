/**
 * Shows an input field for a number that the cluster source owns, such as the rate of an injected fault.
 *
 * The field shows the source's value, except while the user is editing a draft. Pressing Enter or leaving the
 * field submits the draft to the source, and Escape discards it.
 */
import { useEffect, useRef, useState } from 'preact/hooks';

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
const SETTLES_MS = 1000;

export function NumberField({ label, unit, value, max, disabled, onChange }: NumberFieldProps) {
  /**
   * The text that the user is typing, or a submitted text that the source does not report yet. Null means
   * that the field shows `value`.
   */
  const [draft, setDraft] = useState<string | null>(null);
  const given = useRef<number>(undefined);
  const settling = useRef<ReturnType<typeof setTimeout>>(undefined);

  const settle = () => {
    clearTimeout(settling.current);
    given.current = undefined;
    setDraft(null);
  };
  // A new value from the source replaces a submitted draft, but not a draft that the user is still typing.
  useEffect(() => {
    if (given.current !== undefined) settle();
  }, [value]);
  useEffect(() => () => clearTimeout(settling.current), []);

  const give = async (field: HTMLInputElement) => {
    const wanted = field.valueAsNumber;
    if (draft === null || wanted === given.current) return;
    if (!field.checkValidity() || Number.isNaN(wanted) || wanted === value) return settle();
    given.current = wanted;
    if (await onChange(wanted)) settling.current = setTimeout(settle, SETTLES_MS);
    else settle();
  };
  const type = (text: string) => {
    clearTimeout(settling.current);
    given.current = undefined;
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
        onInput={(event) => type(event.currentTarget.value)}
        onBlur={(event) => void give(event.currentTarget)}
        onKeyDown={(event) => {
          if (event.key === 'Enter') void give(event.currentTarget);
          if (event.key === 'Escape') settle();
        }}
      />
      <span class="number-unit" aria-hidden="true">
        {unit}
      </span>
    </label>
  );
}
