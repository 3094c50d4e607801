/**
 * Shows a section of the page with a heading. The section is a landmark to which a screen reader can jump.
 */
import type { ComponentChildren } from 'preact';
import { useId } from 'preact/hooks';

interface PanelProps {
  readonly title: string;
  /** The CSS class that places the panel in the page's grid. */
  readonly area: string;
  /** The content at the right end of the heading's line. */
  readonly aside?: ComponentChildren;
  readonly children: ComponentChildren;
}

export function Panel({ title, area, aside, children }: PanelProps) {
  const id = useId();
  return (
    <section class={`panel ${area}`} aria-labelledby={id}>
      <header class="panel-head">
        <h2 id={id}>{title}</h2>
        {aside}
      </header>
      {children}
    </section>
  );
}
