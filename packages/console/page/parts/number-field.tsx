/**
 * A number that belongs to the source: it shows the source's value, and while somebody types, what
 * is typed. It is given to the source on Enter or when the field is left; Escape drops it.
 */
import { useEffect, useRef, useState } from 'preact/hooks';

interface NumberFieldProps {
  readonly label: string;
  readonly unit: string;
  readonly value: number;
  readonly max: number;
  readonly disabled: boolean;
  /** Resolves with whether the source took it. */
  readonly onChange: (value: number) => Promise<boolean>;
}

/** After a change was taken, the source's next state may still have the old value for so long. */
const SETTLES_MS = 1000;

export function NumberField({ label, unit, value, max, disabled, onChange }: NumberFieldProps) {
  /** What is typed, or was given to the source and does not show in its state yet. */
  const [draft, setDraft] = useState<string | null>(null);
  const given = useRef<number>(undefined);
  const settling = useRef<ReturnType<typeof setTimeout>>(undefined);

  const settle = () => {
    clearTimeout(settling.current);
    given.current = undefined;
    setDraft(null);
  };
  // The source's value has changed: it is the newest word, unless somebody types.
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
