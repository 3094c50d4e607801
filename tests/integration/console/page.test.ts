/** The console's page in a browser, on states and answers that the test gives. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import type { AxeResults } from 'axe-core';
import type { Page } from 'playwright-core';
import type { AppendOutcome } from '#console/model/source';
import type { ClusterView } from '#console/model/view';
import { testInBrowser } from '#tests/support/browser';
import { clusterView, masterView, nodeView } from '#tests/support/console-view';
import { eventually } from '#tests/support/eventually';
import { ScriptedSite, script, show } from './scripted-page';

let site: ScriptedSite;
beforeAll(async () => {
  site = await ScriptedSite.open();
});
afterAll(() => site.close());

test('the page without the lab is smaller than 100 kB gzipped', () => {
  const folder = join(__dirname, '../../../dist/console');
  const linked = readFileSync(join(folder, 'index.html'), 'utf8').match(/assets\/[^"]+/g) ?? [];
  const workers = readdirSync(join(folder, 'assets')).filter((file) => /^state-worker.*\.js$/.test(file));
  expect(linked.length).toBeGreaterThan(1);
  expect(workers).toHaveLength(1);
  const files = ['index.html', ...linked, `assets/${workers[0]}`];
  const sizes = files.map((file) => gzipSync(readFileSync(join(folder, file))).length);
  expect(sizes.reduce((sum, size) => sum + size)).toBeLessThan(100_000);
});

const waiting = [{ seq: 8, id: 'id-8', w: 3, acks: ['master', 'secondary-1'], sinceMs: 400 }];

const HEALTHY = clusterView({
  atMs: 1000,
  head: 8,
  commit: 8,
  nodes: [masterView(), nodeView('secondary-1'), nodeView('secondary-2')].map((node) => ({
    ...node,
    applied: 8,
    commit: 8,
  })),
});

/** Something of everything that can be wrong. */
const TROUBLED: ClusterView = {
  ...HEALTHY,
  commit: 5,
  nodes: [
    masterView({ state: 'read-only', applied: 8, commit: 5 }),
    nodeView('secondary-1', { state: 'Suspected', applied: 5, commit: 5, buffered: [{ from: 7, to: 7 }] }),
    nodeView('secondary-2', {
      state: 'stopped',
      applied: 3,
      commit: 3,
      truncated: { from: 4, to: 5 },
      lastSeenMs: 90_000,
    }),
    nodeView('secondary-3', { state: 'foreign', applied: 6, foreignLog: '8046c7082442f1cc', isVoter: false }),
    nodeView('secondary-4', { state: 'recovering', isCatchingUp: true, trouble: 'Its disk is full.' }),
  ],
  quorum: { required: 3, alive: 2, ok: false },
  closed: { reason: 'no-quorum', detail: 'One more node has to be up.', missing: ['secondary-2'] },
  exposure: { masterOnly: 1, belowMajority: 3, oldestMs: 1200 },
  waiting,
  waitingCount: 60,
};

const AXE = readFileSync(require.resolve('axe-core/axe.min.js'), 'utf8');

/** @param part selector of what is looked at */
async function violations(page: Page, part: string): Promise<readonly string[]> {
  const { violations: found } = (await page.evaluate(`axe.run(${JSON.stringify(part)})`)) as AxeResults;
  return found.flatMap(({ id, nodes }) => nodes.map(({ html, failureSummary }) => `${id}: ${html} ${failureSummary}`));
}

testInBrowser.each(['light', 'dark'] as const)('every view is accessible in the %s theme', async (colorScheme) => {
  await site.visit(TROUBLED, { colorScheme }, async (page) => {
    await page.getByLabel('Message').fill('hello');
    await page.getByLabel('Message').press('Enter');
    await page.getByText('Positions as a table').click();
    await page.getByRole('application').press('End');
    await page.evaluate(AXE);
    expect(await violations(page, 'html')).toEqual([]);
    await page.getByRole('link', { name: 'Cluster' }).click();
    await page.getByRole('checkbox', { name: 'secondary-1' }).check();
    await page.getByText('Can elect a master').waitFor();
    expect(await violations(page, 'html')).toEqual([]);
    await script(page, (source) => source.refuse('This node wants a token that may read.', 'token'), null);
    await page.getByRole('dialog').waitFor();
    expect(await violations(page, 'dialog')).toEqual([]);
  });
});

testInBrowser('at a width of 320 px nothing has to be scrolled sideways', async () => {
  await site.visit(TROUBLED, { viewport: { width: 320, height: 700 } }, async (page) => {
    expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(320);
    await page.getByRole('link', { name: 'Cluster' }).click();
    await page.getByRole('heading', { name: 'Members' }).waitFor();
    expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(320);
  });
});

testInBrowser('the overview fits on a laptop screen, and but for the faults on two screens of a phone', async () => {
  const last = 5_000_000;
  const nodes = HEALTHY.nodes.map((node) => ({ ...node, applied: last, commit: last }));
  const viewport = { width: 1440, height: 900 };
  await site.visit({ ...HEALTHY, head: last, commit: last, nodes }, { viewport }, async (page) => {
    const height = () => page.evaluate('document.documentElement.scrollHeight');
    expect(await height()).toBe(900);
    await page.setViewportSize({ width: 390, height: 900 });
    const faults = await page.getByRole('region', { name: 'Stop nodes and inject faults' }).boundingBox();
    expect(faults.height).toBeLessThanOrEqual(300);
    expect((await height()) - faults.height).toBeLessThanOrEqual(1700);
    await page.setViewportSize(viewport);
    for (const message of 'abcdef') {
      await page.getByLabel('Message').fill(message);
      await page.getByLabel('Message').press('Enter');
    }
    expect(await height()).toBe(900);
  });
});

testInBrowser('the lag plot includes a stopped node, and keeps its samples over a reload', async () => {
  await site.visit(TROUBLED, {}, async (page) => {
    await page.getByRole('link', { name: 'Cluster' }).click();
    const plot = page.getByRole('figure', { name: 'Entries behind the master' });
    await plot.getByText('secondary-2 5').waitFor();
    await page.reload();
    await show(page, { ...TROUBLED, atMs: 3000, head: 28 });
    await page.getByText('appended 10').waitFor();
  });
});

testInBrowser('exposed entries open in the lanes of the overview', async () => {
  const nodes = [masterView({ applied: 9000, commit: 8000 })];
  const exposure = { masterOnly: 0, belowMajority: 1000, oldestMs: 5 };
  await site.visit({ ...HEALTHY, head: 9000, commit: 8000, nodes, exposure }, {}, async (page) => {
    await page.getByRole('link', { name: 'Cluster' }).click();
    await page.getByRole('button', { name: '8,001–9,000' }).click();
    await eventually('the lanes start near the first exposed entry', async () => {
      const first = Number(await page.getByLabel('First entry that is shown').inputValue());
      expect(first).toBeGreaterThan(7000);
      expect(first).toBeLessThanOrEqual(8001);
    });
  });
});

testInBrowser('messages and names are text, whatever is in them', async () => {
  const attack = '<img src=x onerror="document.title=1">';
  const view = (head: number) => ({
    ...HEALTHY,
    head,
    nodes: [masterView({ id: attack, applied: head, httpUrl: 'javascript:alert(1)' })],
  });
  await site.visit(view(0), {}, async (page) => {
    await script(page, (source, message) => Object.assign(source, { message }), attack);
    await show(page, view(8));
    await page.getByLabel('Stream').fill(attack);
    await page.getByLabel('Type').fill(attack);
    await page.getByLabel('Message').fill(attack);
    await page.getByLabel('Message').press('Enter');
    await page.getByRole('application').press('End');
    await page.getByText(`${attack} 8`).waitFor();
    expect(await page.getByRole('heading', { name: attack }).count()).toBe(1);
    expect(await page.locator('img, a[href^="javascript"]').count()).toBe(0);
    expect(await page.title()).not.toBe('1');
  });
});

testInBrowser('an append in flight shows each ack by name, then its latency, and follows the nodes', async () => {
  await site.visit(HEALTHY, {}, async (page) => {
    await page.getByLabel('Message').fill('hello');
    await page.getByLabel('Id', { exact: true }).fill('id-8');
    await page.getByRole('button', { name: 'Append' }).click();
    const sent = page.getByRole('list', { name: 'Appends from this page' }).getByRole('listitem').first();
    await show(page, { ...HEALTHY, waiting, waitingCount: 1 });
    await sent.getByText('Waits for secondary-2').waitFor();
    expect(await sent.getByRole('list').getByRole('listitem').allTextContents()).toEqual([
      'Holds it: master',
      'Holds it: secondary-1',
      'Not yet: secondary-2',
    ]);
    const acks = ['master', 'secondary-1'];
    const outcome: AppendOutcome = { status: 'acknowledged', seq: 8, w: 2, acks, elapsedMs: 1234 };
    await script(page, (source, given) => source.answer(given), outcome);
    await sent.getByText('1.2 s').waitFor();
    expect(await sent.innerText()).toContain('Acknowledged');
    await sent.getByText('Holds it: secondary-2').waitFor();
    await show(page, { ...HEALTHY, nodes: HEALTHY.nodes.with(1, nodeView('secondary-1')) });
    await sent.getByText('Not yet: secondary-1').waitFor();
    expect(await sent.innerText()).not.toContain('No node holds');
    await show(page, { ...HEALTHY, nodes: HEALTHY.nodes.map((node) => ({ ...node, applied: 7 })) });
    await sent.getByText('No node holds the entry now.').waitFor();
  });
});

testInBrowser("the write concern is the master's default until the user chooses one", async () => {
  await site.visit({ ...HEALTHY, defaultW: null }, {}, async (page) => {
    const selected = (text: string) =>
      page.locator('[name=w] :checked', { hasText: text }).waitFor({ state: 'attached' });
    await selected('default');
    await show(page, { ...HEALTHY, defaultW: 'majority' });
    await selected('majority');
    await page.getByLabel('Write concern').selectOption('3');
    await page.getByRole('link', { name: 'Cluster' }).click();
    await show(page, { ...HEALTHY, defaultW: 1, nodes: HEALTHY.nodes.slice(0, 2) });
    await page.getByRole('link', { name: 'Overview' }).click();
    await page.getByText('All 2 nodes are up.').waitFor();
    expect(await page.getByLabel('Write concern').inputValue()).toBe('3');
  });
});

testInBrowser('an expected version needs a stream, and a long stream fits a narrow screen', async () => {
  await site.visit(HEALTHY, { viewport: { width: 320, height: 700 } }, async (page) => {
    await page.getByLabel('Expected version').fill('0');
    await page.getByLabel('Message').fill('hello');
    await page.getByLabel('Message').press('Enter');
    await page.locator('[name=stream]:invalid').fill('s'.repeat(128));
    await page.getByLabel('Message').press('Enter');
    await page.getByText('In flight').waitFor();
    const asked = await script(page, (source) => source.asked.filter(([name]) => name === 'append'), null);
    expect(asked).toEqual([['append', expect.objectContaining({ stream: 's'.repeat(128), expectedVersion: 0 })]]);
    expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(320);
  });
});

testInBrowser('a long message hides neither the seq nor the latency of its append', async () => {
  await site.visit(HEALTHY, {}, async (page) => {
    await page.getByLabel('Message').fill('long '.repeat(100));
    await page.getByLabel('Message').press('Enter');
    const [list, time] = await Promise.all([
      page.locator('.sent').boundingBox(),
      page.locator('.sent-time').boundingBox(),
    ]);
    expect((time?.x ?? 0) + (time?.width ?? 0)).toBeLessThanOrEqual((list?.x ?? 0) + (list?.width ?? 0));
  });
});

testInBrowser('where no node answers the page says so, and links to the lab', async () => {
  await site.visit(HEALTHY, {}, async (page) => {
    await page.reload();
    await script(page, (source) => source.refuse('The node answered 404', 'unreachable'), null);
    await page.getByText('The node answered 404. The lab needs no node.').waitFor();
    expect(await page.getByRole('main').getByRole('link', { name: 'lab' }).getAttribute('href')).toBe('#lab');
  });
});

testInBrowser('an append whose end is unknown is sent again with its id', async () => {
  await site.visit(HEALTHY, {}, async (page) => {
    await page.getByLabel('Message').fill('hello');
    await page.getByRole('button', { name: 'Append' }).click();
    const outcome: AppendOutcome = { status: 'unknown', seq: null, detail: 'Lost.', stored: 'unknown', elapsedMs: 5 };
    await script(page, (source, given) => source.answer(given), outcome);
    const id = await page.locator('.sent code').innerText();
    await page.getByRole('button', { name: 'Send again' }).click();
    await page.getByText('In flight').waitFor();
    const request = { message: 'hello', w: 'all', timeoutMs: null, id, expectedSeq: null };
    const asked = await script(page, (source) => source.asked.filter(([name]) => name === 'append'), null);
    expect(asked).toEqual([
      ['append', request],
      ['append', request],
    ]);
    expect(await page.locator('.sent-append').count()).toBe(1);
  });
});

testInBrowser('without a connection the page says since when, and links to the nodes that were up', async () => {
  const nodes = [
    masterView({ httpUrl: 'http://127.0.0.1:1' }),
    nodeView('secondary-1', { httpUrl: 'http://127.0.0.1:2' }),
    nodeView('secondary-2', { httpUrl: 'http://127.0.0.1:3', state: 'Unhealthy' }),
  ];
  const atMs = new Date(2026, 1, 3, 14, 5, 6).getTime();
  const view = { ...HEALTHY, atMs, nodes, waiting, servedBy: 'master' };
  await site.visit(view, {}, async (page) => {
    await page.getByText('Appends are accepted.').waitFor();
    await script(page, (source) => source.refuse('This node does not answer.', 'unreachable'), null);
    const alert = page.getByRole('alert', { name: 'Summary' });
    await alert.getByText('No connection to node "master"').waitFor();
    expect(await alert.innerText()).toContain('3 Feb, 14:05:06');
    const links = alert.getByRole('link');
    expect(await links.evaluateAll((all) => all.map((link) => link.getAttribute('href')))).toEqual([
      'http://127.0.0.1:2',
    ]);
    expect(await page.getByText(/accepts appends|appends are accepted\.$|seen within/i).allTextContents()).toEqual([
      'Without a connection it is not known whether appends are accepted.',
    ]);
    await page.evaluate(AXE);
    expect(await violations(page, 'html')).toEqual([]);
    await show(page, view);
    await page.getByText('Appends are accepted.').waitFor();
    expect(await alert.count()).toBe(0);
  });
});

testInBrowser('nothing moves when nodes fail and appends are refused', async () => {
  const places = (page: Page) =>
    page.locator('main > section').evaluateAll((parts) => parts.map((part) => part.getBoundingClientRect().top));
  const nodes = HEALTHY.nodes.map((node) => ({
    ...node,
    state: 'unreachable' as const,
    trouble: 'The node does not answer: connection refused. It is asked again every second until it does.',
  }));
  await site.visit(HEALTHY, {}, async (page) => {
    const before = await places(page);
    await show(page, { ...TROUBLED, nodes });
    await page.getByText('Appends are refused', { exact: true }).waitFor();
    expect(await places(page)).toEqual([...before, expect.any(Number)]);
  });
});

testInBrowser('of a million entries only those are fetched that are looked at', async () => {
  const last = 1_000_000;
  const nodes = HEALTHY.nodes.map((node) => ({ ...node, applied: last, commit: last }));
  await site.visit({ ...HEALTHY, head: last, commit: last, nodes }, {}, async (page) => {
    const lanes = page.getByRole('application');
    // Visible cells show their epochs, so every lane reads the page that is on screen.
    const untilFetched = (starts: number[]) =>
      eventually('only the visible pages are fetched', async () => {
        const asked = await script(page, (source) => source.asked.filter(([name]) => name === 'entries'), null);
        expect(asked.sort()).toEqual(starts.flatMap((from) => nodes.map(({ id }) => ['entries', id, from, 32])).sort());
      });
    await untilFetched([last - 31]);
    await lanes.press('Home');
    await page.getByText('message 1', { exact: true }).waitFor();
    await lanes.press('ArrowDown');
    await lanes.press('Shift+ArrowRight');
    await page.getByText('message 11', { exact: true }).waitFor();
    await untilFetched([last - 31, 1]);
  });
});

testInBrowser('of a log that was trimmed the first entry is the first that is kept', async () => {
  const nodes = HEALTHY.nodes.map((node) => ({ ...node, first: 5 }));
  await site.visit({ ...HEALTHY, nodes }, {}, async (page) => {
    await page.getByRole('application').press('Home');
    expect(await page.locator('.inspector-place b').textContent()).toBe('#5');
  });
});

testInBrowser('faults are set one by one and healed together, and a refusal is shown', async () => {
  const { nodes } = HEALTHY;
  await site.visit(HEALTHY, {}, async (page) => {
    const node = page.getByRole('group', { name: 'secondary-1' });
    await node.getByLabel('Delay').fill('500');
    await node.getByLabel('Delay').press('Enter');
    await node.getByRole('button', { name: 'Stop' }).click();
    await page.getByText('the launcher does not answer').waitFor();
    const paused = { ...nodeView('').faults, paused: true } as ClusterView['nodes'][number]['faults'];
    await show(page, { ...HEALTHY, nodes: nodes.map((each, at) => (at === 2 ? { ...each, faults: paused } : each)) });
    await page.getByRole('button', { name: 'Heal all' }).click();
    const asked = await script(page, (source) => source.asked.filter(([name]) => name !== 'entries'), null);
    expect(asked).toEqual([
      ['setFaults', 'secondary-1', { delayMs: 500 }],
      ['stop', 'secondary-1'],
      ['setFaults', 'secondary-2', nodeView('').faults],
    ]);
  });
});

testInBrowser('faults and lanes share a screen of 768 px', async () => {
  await site.visit(HEALTHY, { viewport: { width: 1366, height: 768 } }, async (page) => {
    for (const part of [page.getByRole('group', { name: 'secondary-2' }), page.getByRole('application')]) {
      const { y, height } = await part.boundingBox();
      expect(y + height).toBeLessThan(768);
    }
  });
});

testInBrowser('a refused page asks for a token once, and gives it to the source', async () => {
  await site.visit(HEALTHY, {}, async (page) => {
    const refuse = () => script(page, (source) => source.refuse('This node wants a token.', 'token'), null);
    await refuse();
    await page.getByRole('button', { name: 'Not now' }).click();
    await refuse();
    await page.getByRole('banner').getByRole('button', { name: 'Sign in' }).click();
    await page.getByRole('textbox', { name: 'Token' }).fill('secret');
    await page.getByRole('textbox', { name: 'Token' }).press('Enter');
    expect(await script(page, (source) => source.asked.at(-1), null)).toEqual(['useToken', 'secret']);
    await show(page, HEALTHY);
    await page.getByText('Live', { exact: true }).waitFor();
    expect(await page.getByRole('dialog').count()).toBe(0);
  });
});

testInBrowser('Messages works by keyboard, and drops what a failover or a trim removes', async () => {
  await site.visit(HEALTHY, {}, async (page) => {
    await page.evaluate("location.hash = '#/messages'");
    await page.getByRole('link', { name: '7', exact: true }).press('Enter');
    await page.getByRole('region', { name: 'Entry 7' }).getByText('message 7').waitFor();
    expect(page.url()).toContain('#/messages?from=8&seq=7');
    await page.evaluate(AXE);
    expect(await violations(page, '.messages')).toEqual([]);

    await script(page, (source, message) => Object.assign(source, { message }).kind, 'replaced');
    const nodes = [masterView({ state: 'unreachable' }), nodeView('next', { epoch: 2, first: 3, applied: 7 })];
    await show(page, { ...HEALTHY, master: 'next', epoch: 2, head: 7, nodes });
    await page.getByText('No contact with node "master"').waitFor();
    await page.getByText('Older entries were trimmed').waitFor();
    await page.getByRole('region', { name: 'Entry 7' }).getByText('replaced 7').waitFor();
    expect(await page.locator('.messages-preview').allTextContents()).toEqual(
      [7, 6, 5, 4, 3].map((seq) => `replaced ${seq}`),
    );
    await page.keyboard.press('Escape');
    await page.locator('#entry-7:focus').waitFor();

    await page.getByLabel('Search text').fill('CED 4');
    await page.keyboard.press('Enter');
    await page.getByText('1 of 5 entries match').waitFor();
    await page.evaluate('scripted.entries = () => new Promise(() => {}); null');
    await page.getByLabel('Search text').fill('slow');
    await page.keyboard.press('Enter');
    await page.getByRole('button', { name: 'Cancel' }).press('Enter');
    await page.getByText('Cancelled.').waitFor();
    expect(await page.getByRole('progressbar').count()).toBe(0);
  });
});

testInBrowser('a refusal is in view and returns its text, and the form survives a visit to Cluster', async () => {
  await site.visit(HEALTHY, { viewport: { width: 1280, height: 720 } }, async (page) => {
    const refusal = { status: 'refused', seq: null, detail: 'No quorum.', stored: false, elapsedMs: 1 };
    const sendRefused = async (message) => {
      await page.getByLabel('Message').fill(message);
      await page.keyboard.press('Enter');
      await script(page, (source, given) => source.answer(given), refusal);
    };
    await page.getByLabel('Stream').fill('orders');
    for (const message of 'abcd') await sendRefused(message);
    await page.locator('.sent').evaluate((list) => list.scrollTo(0, list.scrollHeight));
    await sendRefused('newest');
    const reason = page.locator('.sent-append', { hasText: 'newest' }).getByText('Nothing was stored.');
    await eventually('the refusal is in view', async () => expect(await isInView(reason)).toBe(true));

    await page.getByRole('link', { name: 'Cluster' }).click();
    await page.getByRole('link', { name: 'Overview' }).click();
    const values = ['Message', 'Stream'].map((label) => page.getByLabel(label, { exact: true }).inputValue());
    expect(await Promise.all(values)).toEqual(['newest', 'orders']);

    await page.getByLabel('Type').fill(' Paid ');
    await page.keyboard.press('Enter');
    expect(await script(page, (source) => source.asked.at(-1), null)).toMatchObject(['append', { type: 'Paid' }]);
    await page.getByLabel('Message').fill('next');
    await script(page, (source, given) => source.answer(given), { ...refusal, detail: 'Conflict.', isFinal: true });
    await page.getByText('Conflict.').waitFor();
    await page.getByLabel('Message').fill('');
    await page.getByRole('button', { name: 'Edit' }).click();
    expect(await page.getByLabel('Message').inputValue()).toBe('newest');
  });
});

/** Whether nothing clips or covers the middle of the element. */
const isInView = (locator) =>
  locator.evaluate((element) => {
    const { x, y, width, height } = element.getBoundingClientRect();
    return element.contains(document.elementFromPoint(x + width / 2, y + height / 2));
  });

testInBrowser('a fault beyond its limit is not set, and the limits are named', async () => {
  await site.visit(HEALTHY, {}, async (page) => {
    const node = page.getByRole('group', { name: 'secondary-1' });
    await node.getByLabel('Delay').fill('70000');
    await page.keyboard.press('Enter');
    await page.getByRole('alert').getByText('from 0 to 60,000 ms').waitFor();
    expect(await node.getByLabel('Delay').inputValue()).toBe('70000');
    await node.getByLabel('Fail').fill('150');
    await page.keyboard.press('Tab');
    await page.getByRole('alert').getByText('from 0 to 100 %').waitFor();
    expect(await script(page, (source) => source.asked.filter(([name]) => name === 'setFaults'), null)).toEqual([]);
    await node.getByRole('button', { name: 'Hold queue' }).click();
    await page.getByRole('alert').getByText('from 0 to 100 %').waitFor({ state: 'detached' });
  });
});

testInBrowser('each step of an arrow key sets the fault, and a failure rate explains itself', async () => {
  const failing = (failRate: number): ClusterView => ({
    ...HEALTHY,
    nodes: HEALTHY.nodes.with(2, nodeView('secondary-2', { faults: { ...nodeView('').faults, failRate } })),
  });
  await site.visit(HEALTHY, { viewport: { width: 1280, height: 800 } }, async (page) => {
    const node = page.getByRole('group', { name: 'secondary-2' });
    for (const key of ['ArrowUp', 'ArrowDown', 'ArrowUp']) await node.getByLabel('Fail').press(key);
    const asked = await script(page, (source) => source.asked.filter(([name]) => name === 'setFaults'), null);
    expect(asked.map(([, , change]) => change)).toEqual([{ failRate: 0.01 }, { failRate: 0 }, { failRate: 0.01 }]);
    await show(page, failing(1));
    await eventually("the field has the node's value", async () =>
      expect(await node.getByLabel('Fail').inputValue()).toBe('100'),
    );
    expect(await isInView(page.getByText('heartbeat'))).toBe(true);
  });
});

testInBrowser('at 1,280 × 800 a waiting append stays in sight beside the newest one', async () => {
  await site.visit(HEALTHY, { viewport: { width: 1280, height: 800 } }, async (page) => {
    const acknowledged = { status: 'acknowledged', seq: 9, w: 1, acks: ['master'], elapsedMs: 1 };
    for (const message of ['Msg1', 'Msg2', 'Msg3', 'Msg4', 'Msg5']) {
      await page.getByLabel('Message').fill(message);
      await page.keyboard.press('Enter');
      if (message !== 'Msg3') await script(page, (source, given) => source.answer(given), acknowledged);
    }
    await page.getByRole('button', { name: 'Send again' }).nth(3).waitFor();
    for (const text of ['Msg3', 'Sent to the master', 'Msg5']) expect(await isInView(page.getByText(text))).toBe(true);
  });
});

testInBrowser('a click opens the row that was pressed, however the log grows meanwhile', async () => {
  await site.visit(HEALTHY, {}, async (page) => {
    await page.evaluate("location.hash = '#/messages'");
    await page.getByRole('cell', { name: 'message 7' }).hover({ force: true });
    await page.mouse.down();
    await show(page, { ...HEALTHY, head: 20, nodes: HEALTHY.nodes.map((node) => ({ ...node, applied: 20 })) });
    await page.getByRole('button', { name: 'Newer', disabled: false }).waitFor();
    await page.mouse.up();
    await page.getByRole('region', { name: 'Entry 7' }).waitFor();
  });
});

testInBrowser('at 1,280 px the diagram cuts neither a seq nor the end of a queue name', async () => {
  const object = (name) => ({ name, url: null });
  const queues = Object.fromEntries(HEALTHY.nodes.map(({ id }) => [id, object(`orders-of-europe.entries.${id}`)]));
  const broker = { logName: 'orders', url: null, exchange: object('entries'), replies: object('replies'), queues };
  const nodes = HEALTHY.nodes.map((node) => ({ ...node, applied: 123_456_789, duplicates: 1_000 }));
  await site.visit({ ...HEALTHY, broker, nodes }, {}, async (page) => {
    const overhangs = await page
      .locator('.flow-seq, .flow-queue bdi')
      .evaluateAll((all) =>
        all.map((text) => text.getBoundingClientRect().right - text.closest('.flow-box').getBoundingClientRect().right),
      );
    expect(overhangs).toHaveLength(5);
    expect(Math.max(...overhangs)).toBeLessThan(0);
  });
});
