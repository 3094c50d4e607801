/** A part of the page with a heading: a landmark that a screen reader can jump to. */
import type { ComponentChildren } from 'preact';
import { useId } from 'preact/hooks';

interface PanelProps {
  readonly title: string;
  /** Its place in the page's grid: a class. */
  readonly area: string;
  /** At the right end of the heading's line. */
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
