/**
 * Opens the console of the cluster behind the node that served the page, or at `#lab` that of a
 * simulated one. The lab is loaded only there.
 */
import { createLiveSource } from '../live/source';
import { chooseTheme, themeChoice } from './parts/colours';
import { startConsole } from './start-console';

const isLab = () => location.hash.startsWith('#lab');

async function start(root: HTMLElement): Promise<void> {
  const wasLab = isLab();
  // What follows `#lab` is the lab's own.
  addEventListener('hashchange', () => {
    if (isLab() !== wasLab) location.reload();
  });
  if (!wasLab) return startConsole({ root, source: createLiveSource() });
  const [{ createLabSource }, { LabControls }] = await Promise.all([
    import('../lab/source'),
    import('../lab/controls'),
  ]);
  const worker = new Worker(new URL('../lab/worker.ts', import.meta.url), { type: 'module', name: 'lab' });
  const source = createLabSource(worker);
  return startConsole({ root, source, controls: <LabControls source={source} /> });
}

chooseTheme(themeChoice());
const root = document.getElementById('console');
if (root !== null) void start(root);
