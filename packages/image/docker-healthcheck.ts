/**
 * Implements the container's health check, because the image has no curl. It exits with 0 if the node is
 * ready (`/readyz`), and otherwise with 1. It prints the response or the error, which `docker inspect` shows.
 *
 *   node docker-healthcheck.js [path]
 *
 * `path` selects another probe. For example, a standby master needs `/livez`, because it is healthy but never
 * ready.
 *
 * A health check sees only the container's environment, and not the HTTP_PORT that the entrypoint exports. If
 * the container does not set that variable, the default ports of both roles are tried.
 */
import { readFileSync } from 'node:fs';
import * as http from 'node:http';
import * as https from 'node:https';

const [path = '/readyz'] = process.argv.slice(2);
const { HTTP_PORT, HTTP_TLS_CERT_FILE, HTTP_TLS_KEY_FILE, HTTP_TLS_PEER_CERT_FILE, HTTP_TLS_PEER_KEY_FILE } =
  process.env;
// For mutual TLS, the check presents the client certificate with which the node calls other nodes.
const [cert, key] = HTTP_TLS_PEER_CERT_FILE
  ? [HTTP_TLS_PEER_CERT_FILE, HTTP_TLS_PEER_KEY_FILE]
  : [HTTP_TLS_CERT_FILE, HTTP_TLS_KEY_FILE];
const ports = HTTP_PORT ? [HTTP_PORT] : ['8000', '8001'];

/**
 * Sends the probe. Over TLS it does not verify the server's certificate, which proves nothing on loopback. In
 * case the node requires mutual TLS, the probe presents the node's own peer or server certificate.
 */
function get(port: string, onResponse: (response: http.IncomingMessage) => void): http.ClientRequest {
  const at = { host: '127.0.0.1', port, path, signal: AbortSignal.timeout(2500) };
  if (!cert || !key) return http.get(at, onResponse);
  return https.get({ ...at, rejectUnauthorized: false, cert: readFileSync(cert), key: readFileSync(key) }, onResponse);
}

function probe(port: string): Promise<{ readonly ok: boolean; readonly report: string }> {
  return new Promise((resolve) => {
    const fail = ({ message }: Error) => resolve({ ok: false, report: `nobody answers on port ${port}: ${message}` });
    const request = get(port, (response) => {
      let text = '';
      response.setEncoding('utf8').on('data', (chunk: string) => {
        text += chunk;
      });
      response.on('error', fail);
      response.on('end', () => resolve({ ok: response.statusCode === 200, report: `${response.statusCode} ${text}` }));
    });
    request.on('error', fail);
  });
}

void Promise.all(ports.map(probe)).then((answers) => {
  process.stdout.write(`${answers.map(({ report }) => report).join('\n')}\n`);
  process.exitCode = answers.some(({ ok }) => ok) ? 0 : 1;
});
