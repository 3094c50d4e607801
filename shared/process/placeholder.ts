/**
 * Recognises a token such as `${TOKEN}`, which a template should have replaced. Anybody can guess such a
 * token, so a node refuses it in every variable and file.
 */

/**
 * Matches the placeholders of shells and Compose (`${X}`, `$X`), Kubernetes (`$(X)`), Helm and Jinja
 * (`{{X}}`), Windows (`%X%`) and manuals (`<X>`). They may be quoted, because `docker run --env-file` keeps
 * quotes.
 */
const PLACEHOLDER = /\$\{.+\}|\$\(.+\)|\{\{.+\}\}|^["']?(\$[A-Z_][A-Z0-9_]*|%[A-Z_][A-Z0-9_]*%|<.+>)["']?$/;

export const PLACEHOLDER_FAULT =
  'looks like an unfilled variable or placeholder, which anybody could guess: use a random text, as from "openssl rand -hex 32"';

export function isPlaceholder(token: string): boolean {
  return PLACEHOLDER.test(token);
}
