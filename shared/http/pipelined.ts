/**
 * Closes the responses to pipelined requests when their connection is lost. Node closes only the response
 * that is being sent. The responses queued behind it would never emit `close`, so their requests would keep
 * their concurrency slots and wait for ever.
 */
import type { ServerResponse } from 'node:http';
import type { Socket } from 'node:net';

const queues = new WeakMap<Socket, Set<ServerResponse>>();

/** Makes `response`, which is queued behind an earlier response, close when its connection closes. */
export function closeWithConnection(response: ServerResponse): void {
  const queue = queueOf(response.req.socket).add(response);
  response.once('close', () => queue.delete(response));
}

function queueOf(socket: Socket): Set<ServerResponse> {
  const known = queues.get(socket);
  if (known !== undefined) return known;
  const queue = new Set<ServerResponse>();
  queues.set(socket, queue);
  // `setImmediate` lets Node's own listeners run first. The responses that Node closes have then left the
  // queue.
  socket.once('close', () => setImmediate(() => queue.forEach(close)));
  return queue;
}

function close(response: ServerResponse): void {
  // Handlers read `closed` to learn that the client has left, and the property has no setter.
  Object.defineProperty(response, 'closed', { value: true });
  response.destroy().emit('close');
}
