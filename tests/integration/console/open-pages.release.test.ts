/**
 * A page that stays open shows what a freshly loaded one shows, and agrees with `/health`. A page of every
 * node of `npm start` stays open through a seeded sequence of changes, and is checked after each.
 *
 * In CI, tests/unit/packages/console/live/cluster-view.test.ts checks that a view remembers nothing.
 */

import { renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { SeededRandom } from '#simulator/seeded-random';
import { launchBrowser, testInBrowser } from '#tests/support/browser';
import { beyondCiSample } from '#tests/support/ci-sample';
import { eventually } from '#tests/support/eventually';
import { brokerUrl } from '#tests/support/real/cluster';
import { makePlace, NpmStart, removePlace } from '#tests/support/real/npm-start';

const SEED = Number(process.env.SIM_SEED ?? 119);
/** Fresh pages use a token of their own, so that the node builds a new feed for them. */
const READER = 'reader-0123456789abcdef';
const IDS = ['master', 'secondary-1', 'secondary-2'];
const HEADLINES = { ok: 'Accepts appends', degraded: 'Accepts appends, degraded', 'read-only': 'No appends accepted' };
const MASTER_WORDS = { ok: 'OK', degraded: 'Degraded', 'read-only': 'Read-only' };

/** Runs in a page. Returns all that it says about the cluster, except for rates and ages. */
function readPage() {
  const textOf = (element) => element?.textContent.replace(/[\d.,]+ (ms|s|min)\b/g, 'some time') ?? null;
  const all = (selector, root = document) => [...root.querySelectorAll(selector)];
  const figuresOf = (root) =>
    Object.fromEntries(
      all('.figures > div', root ?? document.head)
        .map((figure) => [textOf(figure.firstChild), textOf(figure.lastChild)])
        .filter(([name]) => name !== 'Entries/s'),
    );
  const cards = all('article.node').map((card) => [
    card.ariaLabel,
    {
      state: card.querySelector('.node-state').firstChild.textContent,
      tags: all('.tag', card).map(textOf),
      ...figuresOf(card),
      note: textOf(card.querySelector('.node-note')),
    },
  ]);
  return {
    title: document.title,
    connection: textOf(document.querySelector('.link')),
    headline: textOf(document.querySelector('.headline')),
    figures: figuresOf(document.querySelector('.summary')),
    cards: Object.fromEntries(cards),
    texts: all('.reason, .first, .flow-box, .disturbed, .area-lanes tbody tr, .gate, [name=w], dialog[open]').map(
      textOf,
    ),
  };
}

class WatchedCluster {
  stopped = new Set<string>();
  token = 'operator-0-0123456789abcdef';
  pages = new Map();

  constructor(browser, place) {
    Object.assign(this, { browser, place, tokenFile: join(place.dataDir, '..', `${place.logName}.token`) });
  }

  get running() {
    return IDS.filter((id) => !this.stopped.has(id));
  }

  urlOf(id) {
    return `http://127.0.0.1:${this.place.port + IDS.indexOf(id)}`;
  }

  ask(id, method, path, body?) {
    const headers = { Authorization: `Bearer ${this.token}`, 'Content-Type': 'application/json' };
    return fetch(this.urlOf(id) + path, { method, headers, body: JSON.stringify(body), redirect: 'manual' });
  }

  /** Resolves with `/health` of the node that leads, or with undefined. */
  async leader() {
    const all = await Promise.all(this.running.map(async (id) => (await this.ask(id, 'GET', '/health')).json()));
    return all.find(({ role, status }) => role === 'master' && status in HEADLINES);
  }

  /** Sends a request to the master, until one that leads has done it. */
  order(method, path, body?, done = []) {
    return eventually(`${method} ${path}`, async () => {
      const response = await this.ask((await this.leader()).node, method, path, body);
      if (!response.ok && !done.includes(response.status)) throw new Error(await response.text());
    });
  }

  async launch(action, id) {
    const other = this.running.find((each) => each !== id);
    await eventually(`${action} ${id}`, async () => {
      expect((await this.ask(other, 'POST', `/nodes/${id}/${action}`, {})).status).toBe(200);
    });
    if (action === 'stop') this.stopped.add(id);
    else this.stopped.delete(id);
  }

  setToken(token) {
    this.token = token;
    writeFileSync(`${this.tokenFile}.new`, token);
    renameSync(`${this.tokenFile}.new`, this.tokenFile);
  }

  async open(id, token) {
    const page = await this.browser.newPage();
    await page.addInitScript((given) => sessionStorage.setItem('rlog.token', given), token);
    await page.goto(this.urlOf(id));
    return page;
  }

  /** Waits until the open page of a node equals a page that is loaded now with this token. */
  async untilLikeFresh(step, id, token) {
    const fresh = await this.open(id, token);
    await eventually(`after "${step}", the page of ${id} equals a fresh one`, async () => {
      const [open, loaded] = await Promise.all([this.pages.get(id), fresh].map((page) => page.evaluate(readPage)));
      expect(open).toEqual(loaded);
    });
    await fresh.close();
  }

  async check(step) {
    for (const id of IDS) {
      await eventually(`after "${step}", the page of ${id} agrees with /health`, async () =>
        this.expectHealth(id, await this.pages.get(id).evaluate(readPage), await this.leader()),
      );
      if (!this.stopped.has(id)) await this.untilLikeFresh(step, id, READER);
    }
  }

  expectHealth(id, shown, health) {
    const states = Object.fromEntries(Object.entries(shown.cards).map(([node, { state }]) => [node, state]));
    if (this.stopped.has(id)) {
      expect([shown.connection, new Set(Object.values(states))]).toEqual(['No connection', new Set(['Unknown'])]);
    } else if (health === undefined) {
      expect(shown).toMatchObject({ headline: 'No appends accepted', figures: { Head: '–', 'Nodes up': '–' } });
      expect(IDS.filter((node) => states[node] === 'Stopped').sort()).toEqual([...this.stopped].sort());
      expect(Object.values(shown.cards).flatMap(({ tags }) => tags)).not.toContain('No vote');
    } else {
      const { node, status, head, epoch, quorum, secondaries } = health;
      const up = secondaries.filter((member) => this.running.includes(member.id));
      expect(up.filter((member) => member.status !== 'Healthy')).toEqual([]);
      const figures = { Head: `${head}`, Epoch: `${epoch}`, 'Nodes up': `${quorum.alive}/${secondaries.length + 1}` };
      expect(shown).toMatchObject({ headline: HEADLINES[status], figures, cards: { [node]: { tags: ['Master'] } } });
      const wordOf = (member) =>
        this.stopped.has(member.id) ? 'Stopped' : member.status.replace('Unknown', 'No contact');
      const members = Object.fromEntries(secondaries.map((member) => [member.id, wordOf(member)]));
      expect(states).toEqual({ [id]: 'Removed', [node]: MASTER_WORDS[status], ...members });
    }
  }
}

/**
 * Each episode begins and ends with a healthy cluster, and yields the name of each step that it has taken.
 */
const EPISODES = {
  async *secondary(cluster, { secondary }) {
    await cluster.launch('stop', secondary);
    yield `stop ${secondary}`;
    await cluster.order('POST', '/messages', { message: 'missed', w: 1 });
    yield 'append';
    await cluster.launch('start', secondary);
    yield `start ${secondary}`;
  },
  async *master(cluster, { master, isEqual }) {
    await cluster.launch('stop', master);
    if (isEqual) await eventually('another node leads', async () => expect(await cluster.leader()).toBeDefined());
    yield `stop the master ${master}`;
    await cluster.launch('start', master);
    await eventually('a node leads', async () => expect(await cluster.leader()).toBeDefined());
    yield `start ${master}`;
  },
  async *removal(cluster, { secondary }) {
    await cluster.order('DELETE', `/members/${secondary}`, undefined, [404]);
    yield `remove ${secondary}`;
    await cluster.order('POST', '/members', { id: secondary });
    yield `add ${secondary} again`;
  },
  async *absentee(cluster, { secondary }) {
    await cluster.order('POST', '/members', { id: 'never-started' });
    yield 'add a node that never starts';
    await cluster.launch('stop', secondary);
    yield `stop ${secondary} too`;
    await cluster.launch('start', secondary);
    await cluster.order('DELETE', '/members/never-started', undefined, [404]);
    yield 'remove the absent node';
  },
  async *token(cluster) {
    const former = cluster.token;
    cluster.setToken(`${former}-next`);
    for (const [id, page] of cluster.pages) {
      await page.getByRole('dialog').getByText('The token is no longer accepted.').waitFor();
      await cluster.untilLikeFresh('replace the token', id, former);
      await page.getByRole('textbox', { name: 'Token' }).fill(cluster.token);
      await page.keyboard.press('Enter');
    }
    yield 'sign in with the new token';
  },
  async *transfer(cluster, { secondary, isEqual }) {
    if (!isEqual) return;
    await cluster.order('POST', '/members/transfer', { to: secondary });
    await eventually(`${secondary} leads`, async () => expect((await cluster.leader()).node).toBe(secondary));
    yield `transfer to ${secondary}`;
  },
};

testInBrowser.each([...beyondCiSample(['fixed roles', []]), ['--equal', ['--equal']]])(
  `with %s, open pages stay true (seed ${SEED})`,
  async (name, options) => {
    const random = new SeededRandom(SEED).split(name);
    const [place, browser] = await Promise.all([makePlace(), launchBrowser()]);
    const cluster = new WatchedCluster(browser, place);
    cluster.setToken(cluster.token);
    const isEqual = options.length > 0;
    // A busy machine can stall a master beyond the default election timeout.
    const env = {
      AMQP_URL: brokerUrl(),
      API_TOKEN_FILE: cluster.tokenFile,
      READ_TOKEN: READER,
      ...(isEqual && { ELECTION_TIMEOUT_MS: '3000' }),
    };
    const launcher = new NpmStart(place, options, { env });
    try {
      await launcher.isUp();
      for (const id of IDS) cluster.pages.set(id, await cluster.open(id, cluster.token));
      for (const episode of random.shuffle(Object.values(EPISODES))) {
        await cluster.order('POST', '/messages', { message: episode.name, w: 'all' });
        const { node: master } = await eventually('the log is healthy', async () => {
          const health = await cluster.leader();
          expect(health).toMatchObject({ status: 'ok' });
          return health;
        });
        const secondary = random.pick(IDS.filter((id) => id !== master));
        for await (const step of episode(cluster, { master, secondary, isEqual })) await cluster.check(step);
      }
    } finally {
      await browser.close();
      launcher.signal('SIGTERM');
      await launcher.ended();
      await removePlace(place, [launcher]);
      rmSync(cluster.tokenFile);
    }
  },
);
