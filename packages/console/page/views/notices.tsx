/** Refusals of what the user did, until they are dismissed. They lie over the page and move nothing. */
import { useConsole } from '../state/console-state';

export function Notices() {
  const state = useConsole();
  return (
    <div class="notices" role="alert">
      {state.notices.value.map((notice) => (
        <p key={notice} class="notice">
          {notice}
          <button type="button" class="button-small" onClick={() => state.dismiss(notice)}>
            Dismiss
          </button>
        </p>
      ))}
    </div>
  );
}
