/**
 * Stores the user's choice of theme, and resolves the colours of style/tokens.css for the current theme. A
 * canvas needs resolved colours, because it cannot use CSS variables.
 */
import { signal } from '@preact/signals';

/**
 * A counter that grows with every change of theme. Code that paints a canvas reads it in order to repaint.
 */
export const theme = signal(0);

const isDark = matchMedia('(prefers-color-scheme: dark)');
isDark.addEventListener('change', () => {
  theme.value += 1;
});

export type ThemeChoice = 'auto' | 'light' | 'dark';

const KEY = 'rlog-console-theme';

/** Returns the theme that the user chose last, or `auto` if there is none or the browser forbids storage. */
export function themeChoice(): ThemeChoice {
  try {
    const kept = localStorage.getItem(KEY);
    return kept === 'light' || kept === 'dark' ? kept : 'auto';
  } catch {
    return 'auto';
  }
}

export function chooseTheme(choice: ThemeChoice): void {
  document.documentElement.dataset.theme = choice;
  theme.value += 1;
  try {
    localStorage.setItem(KEY, choice);
  } catch {
    // Without storage, the choice lasts only until the page is closed or reloaded.
  }
}

/**
 * The cache of the current theme's colours. Resolving a colour forces a layout of the page, and a dozen
 * canvases need the same colours.
 */
let resolved = { theme: -1, colours: new Map<string, string>() };

/** Returns the computed colours of CSS variables, whose names are given without the leading `--`. */
export function colours<Name extends string>(names: readonly Name[]): Readonly<Record<Name, string>> {
  if (resolved.theme !== theme.peek()) resolved = { theme: theme.peek(), colours: new Map() };
  const uncached = names.filter((name) => !resolved.colours.has(name));
  const probes = uncached.map((name) => {
    const probe = document.createElement('i');
    probe.style.color = `var(--${name})`;
    return probe;
  });
  document.body.append(...probes);
  for (const [at, probe] of probes.entries()) resolved.colours.set(uncached[at] ?? '', getComputedStyle(probe).color);
  for (const probe of probes) probe.remove();
  return Object.fromEntries(names.map((name) => [name, resolved.colours.get(name)])) as Record<Name, string>;
}
