/** The lab's worker: a cluster that runs beside the page, so that neither holds up the other. */
import './without-eval';
import type { Call } from './play/calls';
import { FRAME_MS, LabHost } from './play/host';

const host = new LabHost(
  (message) => postMessage(message),
  () => performance.now(),
);
addEventListener('message', ({ data }: MessageEvent<Call>) => host.take(data));
setInterval(() => host.frame(), FRAME_MS);
