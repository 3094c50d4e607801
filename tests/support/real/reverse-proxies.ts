/** Runs nginx and haproxy on loopback with the files of ops/, in which only the ports are replaced. */
import { spawn, spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const OPS = join(__dirname, '../../../ops');

export const missingTools = Object.entries({ nginx: '-v', haproxy: '-v', curl: '-V', python3: '-V' })
  .filter(([tool, flag]) => spawnSync(tool, [flag]).status !== 0)
  .map(([tool]) => tool);

/**
 * Also serves the first node on port 8081 with nginx's defaults. Returns a function that stops both.
 * @param ports the port to use for each one in the files
 */
export function startProxies(folder: string, ports: ReadonlyMap<number, number>): () => Promise<unknown> {
  mkdirSync(folder, { recursive: true });
  const write = (name: string, text: string) => {
    const path = join(folder, name);
    writeFileSync(
      path,
      text.replace(/(?<=127\.0\.0\.1:)\d+/g, (port) => String(ports.get(Number(port)))),
    );
    return path;
  };
  const temporary = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((kind) => `${kind}_temp_path ${kind};`);
  const nginx = write(
    'nginx.conf',
    `daemon off; master_process off; pid nginx.pid; error_log stderr emerg; events {}
    http {
      access_log off; ${temporary.join(' ')}
      server { listen 127.0.0.1:8081; location / { proxy_pass http://127.0.0.1:8000; } }
      ${readFileSync(join(OPS, 'nginx/replicated-log.conf'), 'utf8')}
    }`,
  );
  const haproxy = write('haproxy.cfg', readFileSync(join(OPS, 'haproxy/haproxy.cfg'), 'utf8'));
  const stops = [
    start('nginx', ['-p', folder, '-e', 'stderr', '-c', nginx]),
    start('haproxy', ['-db', '-n', '200', '-f', haproxy]),
  ];
  return () => Promise.all(stops.map((stop) => stop()));
}

/**
 * Runs haproxy as a plain TCP balancer with health checks. Like a Kubernetes Service, it never closes a connection
 * to a node that is down. While the first node is ready, all connections lead to it.
 */
export function startTcpBalancer(
  folder: string,
  addresses: readonly string[],
  nodes: readonly string[],
): () => Promise<unknown> {
  const lines = [
    ...['listen nodes', 'mode tcp', 'timeout connect 1s', 'timeout client 1h', 'timeout server 1h', 'timeout check 1s'],
    ...['option httpchk GET /readyz', 'option allbackups', 'default-server check inter 250ms fall 1 rise 1'],
    ...addresses.map((url) => `bind ${new URL(url).host}`),
    ...nodes.map((url, at) => `server n${at} ${new URL(url).host}${at === 0 ? '' : ' backup'}`),
  ];
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, 'tcp.cfg'), `${lines.join('\n')}\n`);
  return start('haproxy', ['-db', '-n', '450', '-f', join(folder, 'tcp.cfg')]);
}

/** Runs the balancer over all nodes from ops/haproxy/haproxy.cfg, with this algorithm and these addresses. */
export function startHttpBalancer(
  folder: string,
  addresses: readonly string[],
  nodes: readonly string[],
  algorithm: 'roundrobin' | 'leastconn',
): () => Promise<unknown> {
  const text = readFileSync(join(OPS, 'haproxy/haproxy.cfg'), 'utf8')
    .replace(/listen master[\s\S]*?\n\n/, '')
    .replace('balance roundrobin', `balance ${algorithm}`)
    .replace(/127\.0\.0\.1:800(\d)/g, (_, at: string) => new URL(nodes[Number(at)] ?? '').host)
    .replace(/bind .*/, addresses.map((url) => `bind ${new URL(url).host}`).join('\n'));
  const file = join(folder, `${algorithm}.cfg`);
  mkdirSync(folder, { recursive: true });
  writeFileSync(file, text);
  return start('haproxy', ['-db', '-n', '450', '-f', file]);
}

/** A link to `url` in a process of its own, which a busy test does not slow. SIGSTOP partitions it. */
export function startLink(folder: string, port: number, url: string) {
  const { hostname, port: target } = new URL(url);
  const lines = ['listen link', 'mode tcp', 'timeout connect 10s', 'timeout client 1h', 'timeout server 1h'];
  const file = join(folder, `${port}.cfg`);
  mkdirSync(folder, { recursive: true });
  writeFileSync(
    file,
    [...lines, `bind 127.0.0.1:${port}`, `server to ipv4@${hostname}:${target || 5672}\n`].join('\n'),
  );
  const child = spawn('haproxy', ['-db', '-n', '100', '-f', file], { stdio: ['ignore', 'ignore', 'inherit'] });
  return { url: Object.assign(new URL(url), { host: `127.0.0.1:${port}` }).href, child };
}

function start(tool: string, args: readonly string[]): () => Promise<unknown> {
  const child = spawn(tool, args, { stdio: ['ignore', 'ignore', 'pipe'] });
  const output: Buffer[] = [];
  child.stderr.on('data', (chunk: Buffer) => output.push(chunk));
  const closed = new Promise((resolve) => child.once('close', resolve));
  child.once('close', () => {
    if (!child.killed) process.stderr.write(`${tool} exited: ${Buffer.concat(output)}`);
  });
  return () => {
    child.kill('SIGKILL');
    return closed;
  };
}
