/**
 * Closes the responses to pipelined requests when their connection is lost. Node closes only the one that is
 * being sent, and the others would keep their slots and waits for ever.
 */
import type { ServerResponse } from 'node:http';
import type { Socket } from 'node:net';

const queues = new WeakMap<Socket, Set<ServerResponse>>();

/** @param response waits behind an earlier one */
export function closeWithConnection(response: ServerResponse): void {
  const queue = queueOf(response.req.socket).add(response);
  response.once('close', () => queue.delete(response));
}

function queueOf(socket: Socket): Set<ServerResponse> {
  const known = queues.get(socket);
  if (known !== undefined) return known;
  const queue = new Set<ServerResponse>();
  queues.set(socket, queue);
  // After Node's own listeners, which close what they know of.
  socket.once('close', () => setImmediate(() => queue.forEach(close)));
  return queue;
}

function close(response: ServerResponse): void {
  Object.defineProperty(response, 'closed', { value: true });
  response.destroy().emit('close');
}
