/** Starts the lab in a worker, and shows what the page's address names. */
import { LabSource } from './lab-source';

/** Where the address of the page begins to be the lab's. */
const LAB = '#lab';

export function createLabSource(): LabSource {
  const worker = new Worker(new URL('./worker.ts', import.meta.url), { type: 'module', name: 'lab' });
  const source = new LabSource({
    send: (call) => worker.postMessage(call),
    listen: (listener) => worker.addEventListener('message', ({ data }) => listener(data)),
  });
  const open = () => {
    if (location.hash.startsWith(LAB)) void source.open(location.hash.slice(LAB.length));
  };
  addEventListener('hashchange', open);
  // Next and the user's acts do not change the address, so a link may name it already.
  addEventListener('click', ({ target }) => {
    if (target instanceof HTMLAnchorElement && target.getAttribute('href') === location.hash) open();
  });
  open();
  restWhileHidden(source);
  return source;
}

/** Nobody sees what happens meanwhile, and it would take a processor. */
function restWhileHidden(source: LabSource): void {
  let wasPlaying = false;
  document.addEventListener('visibilitychange', () => {
    if (!document.hidden && wasPlaying) void source.call('play');
    wasPlaying = document.hidden && source.status?.isPlaying === true;
    if (wasPlaying) void source.call('pause');
  });
}
