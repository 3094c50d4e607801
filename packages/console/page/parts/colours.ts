/**
 * Colours for canvases, which know nothing of CSS variables: those of style/tokens.css, resolved for
 * the theme that is shown.
 */
import { signal } from '@preact/signals';

/** Changes with every change of theme; whoever paints a canvas reads it. */
export const theme = signal(0);

const isDark = matchMedia('(prefers-color-scheme: dark)');
isDark.addEventListener('change', () => {
  theme.value += 1;
});

export type ThemeChoice = 'auto' | 'light' | 'dark';

const KEY = 'rlog-console-theme';

/** What the user chose last; storage may be forbidden. */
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
    // It holds until the page is closed.
  }
}

/** Asking costs a layout of the page, and a dozen canvases ask for the same ones. */
let resolved = { theme: -1, colours: new Map<string, string>() };

/** @param names variables without `--` */
export function colours<Name extends string>(names: readonly Name[]): Readonly<Record<Name, string>> {
  if (resolved.theme !== theme.peek()) resolved = { theme: theme.peek(), colours: new Map() };
  const unknown = names.filter((name) => !resolved.colours.has(name));
  const probes = unknown.map((name) => {
    const probe = document.createElement('i');
    probe.style.color = `var(--${name})`;
    return probe;
  });
  document.body.append(...probes);
  for (const [at, probe] of probes.entries()) resolved.colours.set(unknown[at] ?? '', getComputedStyle(probe).color);
  for (const probe of probes) probe.remove();
  return Object.fromEntries(names.map((name) => [name, resolved.colours.get(name)])) as Record<Name, string>;
}
