/**
 * The page's entry point. It opens the console for the cluster of the node that served the page, or for a
 * simulated cluster if the URL's fragment begins with `#lab`. The lab's code is loaded only in that case.
 */
import { createLiveSource } from '../live/source';
import { chooseTheme, themeChoice } from './parts/colours';
import { startConsole } from './start-console';

const isLab = () => location.hash.startsWith('#lab');

async function start(root: HTMLElement): Promise<void> {
  const wasLab = isLab();
  // Only a switch between the console and the lab needs a reload. The lab itself handles what follows `#lab`.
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
