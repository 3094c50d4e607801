/** Tells screen readers when the master, a node's state or the acceptance of appends changes. */
import { useSignalEffect } from '@preact/signals';
import { useRef, useState } from 'preact/hooks';
import type { ClusterView } from '#console/model/view';
import { announcements } from '../state/announcements';
import { useConsole } from '../state/console-state';

export function Announcer() {
  const { view } = useConsole();
  const before = useRef<ClusterView | null>(null);
  const [text, setText] = useState('');
  useSignalEffect(() => {
    const changes = before.current === null || view.value === null ? [] : announcements(before.current, view.value);
    before.current = view.value;
    if (changes.length > 0) setText(changes.join(' '));
  });
  return (
    <p class="hidden" role="status">
      {text}
    </p>
  );
}
