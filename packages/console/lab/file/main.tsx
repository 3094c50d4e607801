/**
 * Starts the single-file lab: one HTML file with the lab and the code tour, which needs no server
 * (tools/lab-file-plugin.mts).
 */
import workerCode from 'virtual:lab-worker';
import { chooseTheme, themeChoice } from '#console/page/parts/colours';
import { startConsole } from '#console/page/start-console';
import { LabControls } from '../controls';
import { createLabSource } from '../source';
import './code-tour.css';

/** Starts a classic worker, because a page that was opened from file:// cannot start a module worker. */
function startWorker(): Worker {
  return new Worker(URL.createObjectURL(new Blob([workerCode], { type: 'text/javascript' })), { name: 'lab' });
}

/** Keeps the code tour's "back" link pointing at the lab address from which the reader came. */
function rememberWayBack(link: Element): void {
  addEventListener('hashchange', ({ oldURL }) => {
    const { hash } = new URL(oldURL);
    if (hash.startsWith('#lab')) link.setAttribute('href', hash);
  });
  // The lab's address names no element, so the window would stay scrolled as far as it was in the tour.
  link.addEventListener('click', () => scrollTo(0, 0));
}

chooseTheme(themeChoice());
const root = document.getElementById('console');
const wayBack = document.querySelector('.code-tour-back');
if (root !== null && wayBack !== null) {
  const source = createLabSource(startWorker());
  rememberWayBack(wayBack);
  root.replaceChildren();
  startConsole({ root, source, controls: <LabControls source={source} /> });
}
