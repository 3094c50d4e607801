/** Connects the page to the lab's worker, and keeps the lab in step with the URL's fragment. */
import { LabSource } from './lab-source';

/** The prefix of every URL fragment that belongs to the lab. */
const LAB = '#lab';

const NO_WORKER =
  'The lab could not start its simulation. It needs a current browser, and a site that allows web workers.';

/** Creates the lab's source, and opens what the URL names. `worker` must run worker.ts. */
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

/**
 * Returns the part of the URL after `#lab`, or '' if the URL has no fragment. Returns null if the fragment
 * names something else, such as a section of the code tour.
 */
function labAddress(): string | null {
  if (location.hash === '') return '';
  return location.hash.startsWith(LAB) ? location.hash.slice(LAB.length) : null;
}

/**
 * Opens the lab's address now, and again whenever it changes. The address in turn follows a scene's steps. A
 * reader who visits another fragment and returns finds the lab as it was left.
 */
function followAddress(source: LabSource): void {
  let opened = labAddress() ?? '';
  let isAway = labAddress() === null;
  /**
   * The number of addresses that the worker has yet to open. Until then, its states are of the former one.
   */
  let opening = 0;
  const open = (address: string): void => {
    opened = address;
    opening += 1;
    void source.open(address).finally(() => (opening -= 1));
  };
  const follow = (): void => {
    const address = labAddress();
    const isReturn = isAway && address === opened;
    isAway = address === null;
    if (address !== null && !isReturn) open(address);
  };
  source.subscribe(() => {
    const address = source.status?.scene?.address ?? opened;
    // If the URL differs from `opened`, the user has just followed a link, whose `hashchange` is still to
    // come.
    if (address === opened || opening > 0 || labAddress() !== opened) return;
    opened = address;
    history.replaceState(null, '', `${location.href.split('#')[0]}${LAB}${address}`);
  });
  addEventListener('hashchange', follow);
  // A click on a link to the current fragment fires no `hashchange`. The link must still be reopened, because
  // time and the user's acts change the lab without changing the URL.
  addEventListener('click', ({ target }) => {
    if (target instanceof HTMLAnchorElement && target.getAttribute('href') === location.hash) follow();
  });
  open(opened);
}

/** Pauses the simulation while the tab is hidden, where it would use a processor although nobody watches. */
function restWhileHidden(source: LabSource): void {
  let wasPlaying = false;
  document.addEventListener('visibilitychange', () => {
    if (!document.hidden && wasPlaying) void source.call('play');
    wasPlaying = document.hidden && source.status?.isPlaying === true;
    if (wasPlaying) void source.call('pause');
  });
}
