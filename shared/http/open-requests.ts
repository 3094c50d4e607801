/**
 * Remembers which credential authorised each unfinished request, so that revoking a token can end its
 * requests.
 *
 * A request is ended by closing its connection. That works for every kind of stream, wait and upload, and no
 * client mistakes it for a complete response.
 */
import type { ServerResponse } from 'node:http';
import type { Socket } from 'node:net';

interface Admitted<Credential> {
  readonly response: ServerResponse;
  readonly credential: Credential;
}

export class OpenRequests<Credential> {
  /**
   * The requests of each connection, oldest first. A finished request is removed only when the connection's
   * next request is admitted, or when the connection closes.
   */
  private readonly bySocket = new Map<Socket, Admitted<Credential>[]>();

  admit(response: ServerResponse, credential: Credential): void {
    const { socket } = response.req;
    if (socket.destroyed) return;
    const admitted = this.bySocket.get(socket) ?? this.watch(socket);
    while (admitted[0] !== undefined && !isOpen(admitted[0].response)) admitted.shift();
    admitted.push({ response, credential });
  }

  /** The credential of each unfinished request. A credential appears once for each of its requests. */
  get credentials(): readonly Credential[] {
    return [...this.bySocket.values()]
      .flat()
      .flatMap(({ response, credential }) => (isOpen(response) ? [credential] : []));
  }

  /**
   * Closes every connection that has an unfinished request with a revoked credential. Idle connections stay
   * open, and so do those that a proxy has since reused for another token.
   */
  disconnect(isRevoked: (credential: Credential) => boolean): void {
    for (const [socket, admitted] of this.bySocket)
      if (admitted.some(({ response, credential }) => isOpen(response) && isRevoked(credential))) socket.destroy();
  }

  private watch(socket: Socket): Admitted<Credential>[] {
    const admitted: Admitted<Credential>[] = [];
    this.bySocket.set(socket, admitted);
    socket.once('close', () => this.bySocket.delete(socket));
    return admitted;
  }
}

function isOpen(response: ServerResponse): boolean {
  return !response.closed && !response.writableFinished;
}
