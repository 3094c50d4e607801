/** Recognises a token that a template should have replaced. Such a token is valid, and easy to guess. */

/** Of shells and Compose, Kubernetes, Helm and Jinja, Windows, and manuals. */
const PLACEHOLDER = /\$\{.+\}|\$\(.+\)|\{\{.+\}\}|^\$[A-Z_][A-Z0-9_]*$|^%[A-Z_][A-Z0-9_]*%$|^<.+>$/;

export const PLACEHOLDER_FAULT = 'looks like the placeholder of a template, and is accepted as it is written';

export function isPlaceholder(token: string): boolean {
  return PLACEHOLDER.test(token);
}
