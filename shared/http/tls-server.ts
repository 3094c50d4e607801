/**
 * Creates the HTTPS server of a node. The certificate, the key and the CAs for client certificates are
 * reloaded when their files change. Connections that are already open are not affected by a reload.
 */
import type { ServerOptions } from 'node:http';
import { createServer, type Server } from 'node:https';
import type { Socket } from 'node:net';
import type { Logger } from 'pino';
import { readServerCertificate, type ServerCertificateFiles } from '#process/certificate-files';
import { readOnChange } from '#process/file-watch';

/** The time limit for a TLS handshake, after which the client is disconnected. */
const HANDSHAKE_MS_MAX = 10_000;

/**
 * Creates the server. If `files.clientCa` is set, a client must present a certificate from one of those CAs.
 */
export function createTlsServer(
  files: ServerCertificateFiles,
  options: ServerOptions,
  watch: { readonly logger: Logger; readonly until: AbortSignal },
): Server {
  const requestCert = files.clientCa !== null;
  const certificate = readServerCertificate(files);
  const server = createServer({
    ...options,
    ...certificate,
    requestCert,
    rejectUnauthorized: requestCert,
    handshakeTimeout: HANDSHAKE_MS_MAX,
    noDelay: true,
  });
  const paths = [files.cert, files.key, ...(files.clientCa === null ? [] : [files.clientCa])];
  readOnChange(paths, () => server.setSecureContext(readServerCertificate(files)), watch);
  endHandshakes(server, watch.until);
  return server;
}

/**
 * Disconnects the clients that are still in their handshake when `until` aborts. Closing the server would
 * otherwise wait for them.
 */
function endHandshakes(server: Server, until: AbortSignal): void {
  // A TCP connection and its TLS layer are two socket objects, so they are matched by the peer's address and
  // port.
  const handshakes = new Map<string, Socket>();
  server.on('connection', (socket: Socket) => {
    const peer = peerOf(socket);
    handshakes.set(peer, socket);
    socket.once('close', () => {
      if (handshakes.get(peer) === socket) handshakes.delete(peer);
    });
  });
  server.on('secureConnection', (socket) => handshakes.delete(peerOf(socket)));
  until.addEventListener('abort', () => {
    for (const socket of handshakes.values()) socket.destroy();
  });
}

function peerOf({ remoteAddress, remotePort }: Socket): string {
  return `${remoteAddress} ${remotePort}`;
}
