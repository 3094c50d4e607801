/**
 * Recognises a token such as `${TOKEN}`, which a template should have replaced. Such a token is valid but
 * easy to guess, so the node warns about it.
 */

/**
 * Matches the placeholders of shells and Compose (`${X}`, `$X`), Kubernetes (`$(X)`), Helm and Jinja
 * (`{{X}}`), Windows (`%X%`) and manuals (`<X>`).
 */
const PLACEHOLDER = /\$\{.+\}|\$\(.+\)|\{\{.+\}\}|^\$[A-Z_][A-Z0-9_]*$|^%[A-Z_][A-Z0-9_]*%$|^<.+>$/;

export const PLACEHOLDER_FAULT = 'looks like the placeholder of a template, and is accepted as it is written';

export function isPlaceholder(token: string): boolean {
  return PLACEHOLDER.test(token);
}
