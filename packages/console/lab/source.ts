/** Connects the lab to its worker, and shows what the page's address names. */
import { LabSource } from './lab-source';

/** Where the address of the page begins to be the lab's. */
const LAB = '#lab';

const NO_WORKER =
  'The lab could not start its simulation. It needs a current browser, and a site that allows web workers.';

/** @param worker runs worker.ts */
export function createLabSource(worker: Worker): LabSource {
  const source = new LabSource({
    send: (call) => worker.postMessage(call),
    listen: (listener) => worker.addEventListener('message', ({ data }) => listener(data)),
  });
  worker.addEventListener('error', () => {
    if (source.status === null) source.fail(NO_WORKER);
  });
  followAddress(source);
  restWhileHidden(source);
  return source;
}

/** What follows `#lab`; null: the fragment names something else, such as a section of the code tour. */
function labAddress(): string | null {
  if (location.hash === '') return '';
  return location.hash.startsWith(LAB) ? location.hash.slice(LAB.length) : null;
}

/** A reader who visits another fragment and returns finds the lab as it was left. */
function followAddress(source: LabSource): void {
  let opened = labAddress() ?? '';
  let isAway = labAddress() === null;
  const follow = (): void => {
    const address = labAddress();
    const isReturn = isAway && address === opened;
    isAway = address === null;
    if (address === null || isReturn) return;
    opened = address;
    void source.open(address);
  };
  addEventListener('hashchange', follow);
  // Next and the user's acts do not change the address, so a link may name it already.
  addEventListener('click', ({ target }) => {
    if (target instanceof HTMLAnchorElement && target.getAttribute('href') === location.hash) follow();
  });
  void source.open(opened);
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
