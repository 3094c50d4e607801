/** What a person does to a broker in its management UI: a policy, the end of all connections. */
import { eventually } from '../eventually';

const ANSWER_MS = 15_000;
const VHOST = '%2F';

export interface Policy {
  /** Of queues, a regular expression. */
  readonly pattern: string;
  readonly definition: Readonly<Record<string, unknown>>;
}

export class ManagementApi {
  private readonly origin: string;
  private readonly authorization: string;

  /** @param url with user and password */
  constructor(url: string) {
    const { origin, username, password } = new URL(url);
    this.origin = origin;
    const login = `${decodeURIComponent(username)}:${decodeURIComponent(password)}`;
    this.authorization = `Basic ${Buffer.from(login).toString('base64')}`;
  }

  /** The broker grants this user all permissions in it. */
  async addVhost(name: string, settings: object): Promise<void> {
    await this.ask('PUT', `vhosts/${encodeURIComponent(name)}`, settings);
  }

  async deleteVhost(name: string): Promise<void> {
    await this.ask('DELETE', `vhosts/${encodeURIComponent(name)}`);
  }

  async setUser(name: string, password: string): Promise<void> {
    await this.ask('PUT', `users/${encodeURIComponent(name)}`, { password, tags: '' });
  }

  async deleteUser(name: string): Promise<void> {
    await this.ask('DELETE', `users/${encodeURIComponent(name)}`);
  }

  async setPermissions(vhost: string, user: string, [configure, write, read]: readonly string[]): Promise<void> {
    const path = `permissions/${encodeURIComponent(vhost)}/${encodeURIComponent(user)}`;
    await this.ask('PUT', path, { configure, write, read });
  }

  /** A negative value lifts the limit. */
  async limitConnections(kind: 'user' | 'vhost', name: string, value: number): Promise<void> {
    await this.ask('PUT', `${kind}-limits/${encodeURIComponent(name)}/max-connections`, { value });
  }

  async setPolicy(name: string, { pattern, definition }: Policy): Promise<void> {
    await this.ask('PUT', `policies/${VHOST}/${name}`, { pattern, definition, 'apply-to': 'queues' });
  }

  async deletePolicy(name: string): Promise<void> {
    await this.ask('DELETE', `policies/${VHOST}/${name}`);
  }

  /**
   * The names of a vhost's connections, once it lists at least `count`: it learns of a new one some
   * seconds late.
   */
  connections(count: number, vhost = '/'): Promise<string[]> {
    return eventually(`the management api lists ${count} connections`, async () => {
      const found = (await (await this.ask('GET', `vhosts/${encodeURIComponent(vhost)}/connections`)).json()) as {
        name: string;
      }[];
      expect(found.length).toBeGreaterThanOrEqual(count);
      return found.map(({ name }) => name);
    });
  }

  /** A node that loses one connection ends the other: the API answers 500 for one that is just ending. */
  async closeConnections(names: readonly string[]): Promise<void> {
    const close = (name: string) => this.request('DELETE', `connections/${encodeURIComponent(name)}`);
    const statuses = await Promise.all(names.map(async (name) => (await close(name)).status));
    expect(statuses).toContain(204);
    expect(statuses.filter((status) => ![204, 404, 500].includes(status))).toEqual([]);
  }

  private async ask(method: string, path: string, body?: unknown): Promise<Response> {
    const response = await this.request(method, path, body);
    if (!response.ok && !(method === 'DELETE' && response.status === 404))
      throw new Error(`${method} ${path}: ${response.status}`);
    return response;
  }

  private request(method: string, path: string, body?: unknown): Promise<Response> {
    // A reused connection may be one that the broker has just closed as idle.
    const headers = { authorization: this.authorization, 'content-type': 'application/json', connection: 'close' };
    const options = { method, headers, signal: AbortSignal.timeout(ANSWER_MS) };
    return fetch(
      `${this.origin}/api/${path}`,
      body === undefined ? options : { ...options, body: JSON.stringify(body) },
    );
  }
}
