/** The SharedWorker that reads the state for all tabs. */
import { type Port, StateHub } from './state-hub';

const hub = new StateHub();

addEventListener('connect', (event) => {
  const [port] = (event as MessageEvent).ports;
  if (port !== undefined) hub.connect(port as unknown as Port);
});
