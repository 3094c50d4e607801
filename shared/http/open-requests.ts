/**
 * Remembers what authorised each unfinished request, so that a revocation can end it. Closing the connection
 * ends every kind of stream, wait and upload, and no client mistakes it for a complete response.
 */
import type { ServerResponse } from 'node:http';
import type { Socket } from 'node:net';

interface Admitted<Credential> {
  readonly response: ServerResponse;
  readonly credential: Credential;
}

export class OpenRequests<Credential> {
  /** Oldest first. Finished ones leave with the connection's next request. */
  private readonly bySocket = new Map<Socket, Admitted<Credential>[]>();

  admit(response: ServerResponse, credential: Credential): void {
    const { socket } = response.req;
    if (socket.destroyed) return;
    const admitted = this.bySocket.get(socket) ?? this.watch(socket);
    while (admitted[0] !== undefined && !isOpen(admitted[0].response)) admitted.shift();
    admitted.push({ response, credential });
  }

  /** One for each unfinished request. */
  get credentials(): readonly Credential[] {
    return [...this.bySocket.values()]
      .flat()
      .flatMap(({ response, credential }) => (isOpen(response) ? [credential] : []));
  }

  /** Idle connections stay open, as do those that a proxy has reused for another token. */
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
