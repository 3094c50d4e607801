/** Shows the dialog that asks for an access token, with the reason that the node gave for its refusal. */
import { useEffect, useId, useRef } from 'preact/hooks';
import { pastedToken } from '#console/model/pasted-token';
import { useConsole } from '../state/console-state';

export function TokenDialog() {
  const state = useConsole();
  const question = state.tokenQuestion.value;
  const dialog = useRef<HTMLDialogElement>(null);
  const title = useId();
  useEffect(() => {
    const { current } = dialog;
    if (question !== null && current?.open === false) current.showModal();
    if (question === null) current?.close();
  }, [question]);
  const submit = (event: SubmitEvent) => {
    event.preventDefault();
    if (!(event.currentTarget instanceof HTMLFormElement)) return;
    const token = pastedToken(String(new FormData(event.currentTarget).get('token') ?? ''));
    event.currentTarget.reset();
    state.useToken(token);
  };
  return (
    <dialog
      ref={dialog}
      aria-labelledby={title}
      onClose={() => {
        state.tokenQuestion.value = null;
      }}
    >
      <form onSubmit={submit}>
        <h2 id={title}>The node requires a token</h2>
        <p class="quiet">{question}</p>
        <label class="field">
          <span>Token</span>
          <input name="token" type="password" required autocomplete="off" />
        </label>
        <p class="quiet">It is kept until this tab is closed.</p>
        <div class="dialog-ends">
          <button type="button" onClick={() => dialog.current?.close()}>
            Not now
          </button>
          <button type="submit" class="button-strong">
            Use it
          </button>
        </div>
      </form>
    </dialog>
  );
}
