/** Confirms a leadership transfer or a membership change, and asks for the admin token if it is needed. */

import { useEffect, useId, useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import { nodeLabel } from '#console/model/node-label';
import type { MemberChange, Operator } from '#console/model/operator';
import { pastedToken } from '#console/model/pasted-token';
import { Refusal } from '#console/model/source';
import type { ClusterView } from '#console/model/view';
import { sentence } from '../format';
import { useConsole } from '../state/console-state';
import { changeWait } from './change-wait';

const TEXTS = {
  transfer: {
    title: (node: string) => `Transfer leadership to ${nodeLabel(node)}?`,
    effect: 'Appends pause briefly while the node catches up and is elected. The master becomes a secondary.',
    verb: 'Transfer',
  },
  remove: {
    title: (node: string) => `Remove ${nodeLabel(node)}?`,
    effect: 'Its queue is deleted, and it no longer receives entries or counts toward a quorum.',
    verb: 'Remove',
  },
  add: {
    title: () => 'Add a member',
    effect: 'Start a secondary with this NODE_ID. Appends with w=all wait until it has caught up.',
    verb: 'Add',
  },
} as const;

interface ChangeDialogProps {
  readonly change: MemberChange;
  readonly view: ClusterView;
  readonly operator: Operator;
  readonly onClose: () => void;
}

export function ChangeDialog({ change, view, operator, onClose }: ChangeDialogProps) {
  const { kind, node } = change;
  const state = useConsole();
  const dialog = useRef<HTMLDialogElement>(null);
  const titleId = useId();
  const [isBusy, setBusy] = useState(false);
  const [needsToken, setNeedsToken] = useState(false);
  const [failure, setFailure] = useState('');
  // A request that nobody waits for would keep one of the browser's six connections to the node.
  const closing = useMemo(() => new AbortController(), []);
  useEffect(() => () => closing.abort(), [closing]);
  useLayoutEffect(() => dialog.current?.showModal(), []);
  useLayoutEffect(() => dialog.current?.querySelector<HTMLElement>('[name=token]')?.focus(), [needsToken]);

  const submit = async (event: SubmitEvent): Promise<void> => {
    event.preventDefault();
    if (isBusy) return;
    const form = new FormData(event.currentTarget as HTMLFormElement);
    const field = (name: string): string | null => form.get(name)?.toString().trim() ?? null;
    const token = field('token');
    setBusy(true);
    try {
      await operator.change({ kind, node: field('node') ?? node }, token && pastedToken(token), closing.signal);
      dialog.current?.close();
    } catch (error) {
      if (closing.signal.aborted) return;
      if (!(error instanceof Refusal)) throw error;
      if (error.kind === 'token') setNeedsToken(true);
      setFailure(
        error.kind === 'token' ? 'The token was refused. This operation needs API_TOKEN.' : sentence(error.message),
      );
    } finally {
      setBusy(false);
    }
  };

  const { title, effect, verb } = TEXTS[kind];
  const wait = changeWait(change, view);
  const close = (): void => {
    if (isBusy && wait !== null) state.notify(`${wait} It then takes effect.`);
    onClose();
  };
  return (
    <dialog ref={dialog} aria-labelledby={titleId} onClose={close}>
      <form onSubmit={(event) => void submit(event)}>
        <h2 id={titleId}>{title(node)}</h2>
        <p>{effect}</p>
        <output class="outcome tone-warning">{wait}</output>
        {kind === 'add' && (
          <label class="field">
            <span>Node id</span>
            <input name="node" required autocomplete="off" />
          </label>
        )}
        <output class={`outcome tone-${isBusy ? 'busy' : 'bad'}`}>
          {isBusy ? 'Waiting for the cluster… Closing this dialog does not cancel the change.' : failure}
        </output>
        {needsToken && (
          <label class="field">
            <span>Admin token (used once, not stored)</span>
            <input name="token" type="password" required autocomplete="off" />
          </label>
        )}
        <div class="dialog-ends">
          <button type="button" onClick={() => dialog.current?.close()}>
            {isBusy ? 'Close' : 'Cancel'}
          </button>
          <button type="submit" class="button-strong" aria-disabled={isBusy}>
            {verb}
          </button>
        </div>
      </form>
    </dialog>
  );
}
