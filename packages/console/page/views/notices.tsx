/**
 * Shows why the user's latest actions were refused, until the user dismisses them or acts again. The notices
 * float above the page, so they do not move its content.
 */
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
