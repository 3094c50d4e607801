/**
 * The container's health check: exit code 0 when the node would do its work now (`/readyz`), else 1
 * with the reason, which `docker inspect` shows. There is no curl in the image.
 *
 *   node docker-healthcheck.js [path]     another probe, such as /livez for a standby, which is never ready but well
 *
 * A health check does not see what the service's process made of its environment, only the
 * container's: without HTTP_PORT there the roles' defaults are tried.
 */
import { readFileSync } from 'node:fs';
import * as http from 'node:http';
import * as https from 'node:https';

const [path = '/readyz'] = process.argv.slice(2);
const { HTTP_PORT, HTTP_TLS_CERT_FILE, HTTP_TLS_KEY_FILE, HTTP_TLS_PEER_CERT_FILE, HTTP_TLS_PEER_KEY_FILE } =
  process.env;
const [cert, key] = HTTP_TLS_PEER_CERT_FILE
  ? [HTTP_TLS_PEER_CERT_FILE, HTTP_TLS_PEER_KEY_FILE]
  : [HTTP_TLS_CERT_FILE, HTTP_TLS_KEY_FILE];
const ports = HTTP_PORT ? [HTTP_PORT] : ['8000', '8001'];

/** The node is asked on loopback, where its certificate proves nothing. It knows its own as a client's. */
function get(port: string, taken: (response: http.IncomingMessage) => void): http.ClientRequest {
  const at = { host: '127.0.0.1', port, path, signal: AbortSignal.timeout(2500) };
  if (!cert || !key) return http.get(at, taken);
  return https.get({ ...at, rejectUnauthorized: false, cert: readFileSync(cert), key: readFileSync(key) }, taken);
}

function probe(port: string): Promise<{ readonly ok: boolean; readonly said: string }> {
  return new Promise((resolve) => {
    const fail = ({ message }: Error) => resolve({ ok: false, said: `nobody answers on port ${port}: ${message}` });
    const request = get(port, (response) => {
      let text = '';
      response.setEncoding('utf8').on('data', (chunk: string) => {
        text += chunk;
      });
      response.on('error', fail);
      response.on('end', () => resolve({ ok: response.statusCode === 200, said: `${response.statusCode} ${text}` }));
    });
    request.on('error', fail);
  });
}

void Promise.all(ports.map(probe)).then((answers) => {
  process.stdout.write(`${answers.map(({ said }) => said).join('\n')}\n`);
  process.exitCode = answers.some(({ ok }) => ok) ? 0 : 1;
});
