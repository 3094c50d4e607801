/**
 * Shows the forms that filter, search and jump in the Messages view. The forms only change the URL.
 *
 * "Show positions" also lists the entries in which consumers store their positions and fences. Those entries
 * are always listed if a stream is selected, because a consumer's stream could otherwise look empty.
 */
import { useState } from 'preact/hooks';
import { type Address, go, type Selection, selectionOf } from './address';

/** The attributes of the input field for each kind of jump. */
const TARGETS = {
  seq: { type: 'text', inputMode: 'numeric', pattern: ' *#?[1-9][0-9,]{0,14} *', title: 'A whole number of 1 or more' },
  id: { type: 'text' },
  time: { type: 'datetime-local', step: 1, max: '9999-12-31T23:59:59' },
} as const;

type Target = keyof typeof TARGETS;

/**
 * Prevents the browser's own submission of a form, and returns a function that reads the form's fields. That
 * function returns undefined for an empty field.
 */
export function submitted(event: SubmitEvent): (name: string) => string | undefined {
  event.preventDefault();
  const data = new FormData(event.currentTarget as HTMLFormElement);
  return (name) => String(data.get(name) ?? '') || undefined;
}

export function Toolbar({ address, head }: { readonly address: Address; readonly head: number }) {
  const filter = (event: SubmitEvent): void => {
    const field = submitted(event);
    // A search is literal, so its spaces count. With a stray space, a filter would find nothing.
    const q = field('q');
    const trimmed = (name: string): string | undefined => field(name)?.trim();
    const names = { stream: trimmed('stream'), prefix: trimmed('prefix'), type: trimmed('type') };
    // The filter needs `NAME:VALUE`. Users also type `NAME=VALUE` as on the command line, or copy
    // `name: value` from an entry.
    const header = trimmed('header')?.replace(/^([^:=\s]*)\s*[:=]\s*/, '$1:');
    // A search puts the current head into the URL as `from`. Opening that URL later repeats the same search,
    // whereas pressing Apply again includes the entries that were appended since.
    go({ ...names, header, positions: address.positions, q, from: q === undefined ? undefined : head });
  };
  return (
    <div class="messages-tools">
      <form onSubmit={filter}>
        <Filter label="Stream or consumer" name="stream" applied={address.stream} placeholder="All" />
        <Filter label="Prefix" name="prefix" applied={address.prefix} placeholder="Any, or order-" />
        <Filter label="Type" name="type" applied={address.type} placeholder="Any" />
        <Filter label="Header" name="header" applied={address.header} placeholder="name:value" />
        <Filter label="Search text" name="q" applied={address.q} placeholder="Any" />
        <button type="submit">Apply</button>
      </form>
      <Jump selection={selectionOf(address)} />
      <label class="tick">
        <input
          type="checkbox"
          checked={address.positions !== undefined || address.stream !== undefined}
          disabled={address.stream !== undefined}
          onChange={({ currentTarget }) => go({ ...address, positions: currentTarget.checked ? 'true' : undefined })}
        />
        Show positions
      </label>
    </div>
  );
}

interface FilterProps {
  readonly label: string;
  readonly name: string;
  readonly placeholder: string;
  /** The value in the URL. When it changes, it replaces the text that the user has typed. */
  readonly applied: string | undefined;
}

export function Filter({ label, applied = '', ...input }: FilterProps) {
  const [draft, setDraft] = useState({ applied, text: applied });
  if (draft.applied !== applied) setDraft({ applied, text: applied });
  return (
    <label class="field">
      <span>{label}</span>
      <input
        {...input}
        type="search"
        maxLength={1000}
        value={draft.text}
        onInput={({ currentTarget }) => setDraft({ applied, text: currentTarget.value })}
      />
    </label>
  );
}

function Jump({ selection }: { readonly selection: Selection }) {
  const [target, setTarget] = useState<Target>('seq');
  const jump = (event: SubmitEvent): void => {
    const text = submitted(event)('target') ?? '';
    if (target === 'id') go({ positions: selection.positions, id: text });
    else if (target === 'seq') go({ ...selection, seq: Number(text.replace(/\D/g, '')) });
    else go({ ...selection, time: new Date(text) });
  };
  return (
    <form class="messages-jump" onSubmit={jump}>
      <label class="field">
        <span>Jump to</span>
        <select value={target} onChange={({ currentTarget }) => setTarget(currentTarget.value as Target)}>
          {Object.keys(TARGETS).map((name) => (
            <option key={name}>{name}</option>
          ))}
        </select>
      </label>
      <input key={target} name="target" aria-label={`Target ${target}`} required {...TARGETS[target]} />
      <button type="submit">Go</button>
    </form>
  );
}
