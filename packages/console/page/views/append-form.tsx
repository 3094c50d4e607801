/** Shows the form that sends one append. `SentAppends` keeps its texts. */
import { useRef } from 'preact/hooks';
import type { AppendRequest } from '#console/model/source';
import type { ClusterView } from '#console/model/view';
import { useConsole } from '../state/console-state';

interface FormProps {
  readonly view: ClusterView;
  /** The number of nodes. */
  readonly nodes: number;
}

export function AppendForm({ view, nodes }: FormProps) {
  const { appends, notices } = useConsole();
  const message = useRef<HTMLInputElement>(null);
  const draft = appends.draft.value;
  const drafted = (name: string) => ({
    name,
    value: draft[name] ?? '',
    onInput: ({ currentTarget }: { readonly currentTarget: HTMLInputElement }) =>
      appends.edit(name, currentTarget.value),
  });
  const needsStream = (draft.expectedVersion ?? '') !== '';
  const submit = (event: SubmitEvent) => {
    event.preventDefault();
    if (!(event.currentTarget instanceof HTMLFormElement)) return;
    // A notice could cover the new row.
    notices.value = [];
    void appends.submit(requestOf(new FormData(event.currentTarget)));
    message.current?.focus();
  };
  return (
    <form class="append-form" onSubmit={submit}>
      <div class="append-message">
        <label class="field">
          <span>Message</span>
          <input ref={message} {...drafted('message')} required autocomplete="off" />
        </label>
        <button type="submit" class="button-strong">
          Append
        </button>
      </div>
      <label class="field append-stream">
        <span>Stream</span>
        <input {...drafted('stream')} required={needsStream} autocomplete="off" placeholder="none" />
      </label>
      <label class="field">
        <span>Type</span>
        <input {...drafted('type')} autocomplete="off" placeholder="none" />
      </label>
      <label class="field">
        <span>Expected version</span>
        <input
          {...drafted('expectedVersion')}
          type="number"
          min={0}
          placeholder="any"
          title="The version that the stream must have; 0 for a new stream"
        />
      </label>
      <WriteConcernField view={view} nodes={nodes} />
      <label class="field">
        <span>Timeout in ms</span>
        <input {...drafted('timeoutMs')} type="number" min={0} placeholder="none" />
      </label>
      <label class="field">
        <span>Id</span>
        <input {...drafted('id')} maxLength={128} autocomplete="off" placeholder="generated" />
      </label>
      <label class="field">
        <span>Expected head</span>
        <input {...drafted('expectedSeq')} type="number" min={0} placeholder="any" />
      </label>
    </form>
  );
}

/**
 * Shows the choice of write concern, which follows the master's default until the user chooses. A view
 * without `defaultW` means `all`. Null means that the default is unknown: the value is then empty, and the
 * request has no `w`.
 */
function WriteConcernField({ view: { defaultW = 'all' }, nodes }: FormProps) {
  const { chosenW } = useConsole();
  const value = chosenW.value ?? `${defaultW ?? ''}`;
  const numbers = Array.from({ length: nodes }, (_, at) => `${at + 1}`);
  return (
    <label class="field">
      <span>Write concern</span>
      <select
        name="w"
        value={value}
        onChange={({ currentTarget }) => {
          chosenW.value = currentTarget.value;
        }}
      >
        {[...new Set(['all', 'majority', ...numbers, value])].map((w) => (
          <option key={w} value={w}>
            {w || 'default'}
          </option>
        ))}
      </select>
    </label>
  );
}

function requestOf(form: FormData): AppendRequest {
  const text = (name: string) => String(form.get(name) ?? '');
  const number = (name: string) => (text(name) === '' ? null : Number(text(name)));
  // The filters ignore surrounding spaces, and could not find a name that has them.
  const name = (field: string) => text(field).trim() || undefined;
  const w = text('w');
  return {
    message: text('message'),
    w: w === 'all' || w === 'majority' ? w : number('w'),
    timeoutMs: number('timeoutMs'),
    id: text('id') || null,
    expectedSeq: number('expectedSeq'),
    stream: name('stream'),
    type: name('type'),
    expectedVersion: number('expectedVersion') ?? undefined,
  };
}
