/**
 * Starts the lab's web worker. The cluster runs here, so that the simulation and the page never block each
 * other.
 */
// This import must come first, because it configures zod before any schema is created.
import './without-eval';
import type { Call } from './play/calls';
import { FRAME_MS, LabHost } from './play/host';

const host = new LabHost(
  (message) => postMessage(message),
  () => performance.now(),
);
addEventListener('message', ({ data }: MessageEvent<Call>) => host.take(data));
setInterval(() => host.frame(), FRAME_MS);
