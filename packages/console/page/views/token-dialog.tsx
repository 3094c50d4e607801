/**
 * Shows the sign-in dialog, with the reason why a token is needed. It stays open until a token is accepted.
 */
import { useEffect, useId, useRef, useState } from 'preact/hooks';
import { pastedToken } from '#console/model/pasted-token';
import { Refusal } from '#console/model/source';
import { sentence } from '../format';
import { useConsole } from '../state/console-state';

export function TokenDialog() {
  const state = useConsole();
  const question = state.tokenQuestion.value;
  const dialog = useRef<HTMLDialogElement>(null);
  const title = useId();
  const field = useRef<HTMLInputElement>(null);
  const [failure, setFailure] = useState('');
  useEffect(() => {
    const { current } = dialog;
    if (question !== null && current?.open === false) current.showModal();
    if (question === null) current?.close();
  }, [question]);
  const submit = async (event: SubmitEvent): Promise<void> => {
    event.preventDefault();
    setFailure('');
    try {
      await state.signIn(pastedToken(field.current?.value ?? ''));
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
      setFailure(sentence(error.message));
      field.current?.focus();
      field.current?.select();
    }
  };
  const reset = (): void => {
    state.tokenQuestion.value = null;
    field.current?.form?.reset();
    setFailure('');
  };
  return (
    <dialog ref={dialog} aria-labelledby={title} onClose={reset}>
      <form onSubmit={(event) => void submit(event)}>
        <h2 id={title}>Sign in</h2>
        <p>{question !== null && sentence(question)}</p>
        <label class="field">
          <span>Token</span>
          <input ref={field} name="token" type="password" required autocomplete="off" />
        </label>
        <output class="outcome tone-bad">{failure}</output>
        <p class="quiet">The token is kept until you sign out at this node, or close this tab.</p>
        <div class="dialog-ends">
          <button type="button" onClick={() => dialog.current?.close()}>
            Not now
          </button>
          <button type="submit" class="button-strong">
            Sign in
          </button>
        </div>
      </form>
    </dialog>
  );
}
