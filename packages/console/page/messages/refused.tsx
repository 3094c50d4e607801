/** Explains why a read failed. */
import type { Refusal } from '#console/model/source';
import { sentence } from '../format';
import { useConsole } from '../state/console-state';

export function Refused({ refusal }: { readonly refusal: Refusal | undefined }) {
  const { tokenQuestion } = useConsole();
  if (refusal === undefined) return null;
  const { kind, message } = refusal;
  const askForToken = (): void => {
    tokenQuestion.value = message;
  };
  return (
    <p class="messages-note" role="alert">
      {sentence(message)}{' '}
      {kind === 'token' && (
        <button type="button" class="button-small" onClick={askForToken}>
          Sign in
        </button>
      )}
    </p>
  );
}
