/** Shares the access token among the pages of a tab: the console and /docs keep it in `sessionStorage`. */

export const TOKEN_KEY = 'rlog.token';

/**
 * Reloads the page if it returns from the back/forward cache after another page has changed the token. The
 * browser restores a page with its memory, so the page would otherwise show and use a token after a sign-out.
 */
export function followTabToken(): void {
  let tokenWhenLeft: string | null = null;
  addEventListener('pagehide', () => {
    tokenWhenLeft = sessionStorage.getItem(TOKEN_KEY);
  });
  addEventListener('pageshow', ({ persisted }) => {
    if (persisted && sessionStorage.getItem(TOKEN_KEY) !== tokenWhenLeft) restartPage();
  });
}

/** Empties the page and reloads it. The old content would otherwise stay usable until the node answers. */
export function restartPage(): void {
  document.body.replaceChildren();
  location.reload();
}
