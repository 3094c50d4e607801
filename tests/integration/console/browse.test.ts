/** The Messages, Streams and Cluster views in a browser, on a log that the test gives. */
import type { Page } from 'playwright-core';
import type { Entry } from '#console/model/log-reader';
import type { ClusterView } from '#console/model/view';
import { testInBrowser } from '#tests/support/browser';
import { clusterView, masterView, nodeView } from '#tests/support/console-view';
import { ScriptedSite, script, show } from './scripted-page';

let site: ScriptedSite;
beforeAll(async () => {
  site = await ScriptedSite.open();
});
afterAll(() => site.close());

function logOf(head: number): ClusterView {
  const nodes = [masterView(), nodeView('secondary-1'), nodeView('secondary-2')];
  return clusterView({ head, commit: head, nodes: nodes.map((node) => ({ ...node, applied: head, commit: head })) });
}

/**
 * Opens `hash` on a log whose entries take their fields from `cycle` in turn. The page's reader lists the
 * streams and consumers that the test puts into `scripted.lists`.
 */
async function browse(page: Page, hash: string, cycle: readonly Partial<Entry>[] = [{}]): Promise<void> {
  await script(
    page,
    (source, fields) => {
      const [entries, reader] = [source.entries.bind(source), source.reader.bind(source)];
      source.lists = { streams: [], consumers: [] };
      source.entries = (...range) =>
        entries(...range).then((all) => all.map((each) => ({ ...each, ...fields[(each.seq - 1) % fields.length] })));
      source.reader = (...given) =>
        Object.assign(reader(...given), {
          streams: () => Promise.resolve({ streams: source.lists.streams, next: null }),
          consumers: () => Promise.resolve({ consumers: source.lists.consumers, incomplete: null }),
        });
    },
    cycle,
  );
  await page.evaluate((to) => location.assign(to), hash);
}

const setLists = (page: Page, lists: object): Promise<unknown> =>
  script(page, (source, given) => Object.assign(source.lists, given), lists);

testInBrowser('a repeated search or jump reads again', async () => {
  await site.visit(logOf(8), {}, async (page) => {
    await browse(page, '#/streams?prefix=cart');
    await page.getByText('No streams found').waitFor();
    for (const [stream, button] of Object.entries({ 'cart-1': 'Search', 'cart-2': 'Refresh' })) {
      await setLists(page, { streams: [{ stream, version: 1, seq: 8, firstVersion: 1, position: null }] });
      await page.getByRole('button', { name: button }).click();
      await page.getByRole('link', { name: stream }).waitFor();
    }

    await page.getByRole('link', { name: 'Messages' }).click();
    await page.getByLabel('Jump to').selectOption('time');
    await page.getByLabel('Target time').fill('2999-01-31T09:00');
    const go = page.getByRole('button', { name: 'Go', exact: true });
    await go.click();
    await page.getByRole('region', { name: 'Entry 8' }).waitFor();
    await show(page, logOf(9));
    await page.getByRole('button', { name: 'Newer', disabled: false }).waitFor();
    await go.click();
    await page.getByRole('region', { name: 'Entry 9' }).waitFor();

    await page.evaluate('globalThis.working = scripted.entries; scripted.entries = () => new Promise(() => {}); null');
    await page.getByLabel('Search text').fill('message 4');
    await page.keyboard.press('Enter');
    await page.getByRole('button', { name: 'Cancel' }).click();
    await page.evaluate('scripted.entries = working; null');
    await page.getByRole('button', { name: 'Apply' }).click();
    await page.getByText('1 of 9 entries match').waitFor();
    expect(await page.getByText('Cancelled').count()).toBe(0);
  });
});

testInBrowser('spaces around a filter or a seq are ignored', async () => {
  await site.visit(logOf(2), {}, async (page) => {
    await browse(page, '#/messages', [{ type: 'paid', headers: { tenant: 'acme inc' } }, {}]);
    await page.getByLabel('Type', { exact: true }).fill(' paid ');
    await page.getByLabel('Header').fill(' tenant :  acme inc ');
    await page.keyboard.press('Enter');
    expect(await page.evaluate('location.hash')).toBe('#/messages?type=paid&header=tenant%3Aacme+inc');
    await page.getByLabel('Target seq').fill(' 1 ');
    await page.keyboard.press('Enter');
    await page.getByRole('region', { name: 'Entry 1' }).waitFor();
  });
});

testInBrowser('an open entry that the filters exclude says so, and links to the whole log', async () => {
  await site.visit(logOf(4), {}, async (page) => {
    await browse(page, '#/messages?type=paid&seq=3', [{ type: 'paid' }, { position: 1 }]);
    const note = page.getByText('The filters hide this entry');
    await page.getByRole('region', { name: 'Entry 3' }).getByText('message 3').waitFor();
    expect(await note.count()).toBe(0);
    await page.getByLabel('Target seq').fill('2');
    await page.keyboard.press('Enter');
    await note.getByRole('link').click();
    await page.locator('tr[aria-current=true]').getByText('message 2').waitFor();
    expect(await note.count()).toBe(0);
  });
});

testInBrowser('an empty list names the part of the log that was searched', async () => {
  await site.visit(logOf(7_000), {}, async (page) => {
    await browse(page, '#/messages?type=unused');
    await page.getByText('No entries found so far.').waitFor();
    await page.getByText('Scanned back to seq 1,001.').waitFor();
    await page.getByRole('button', { name: 'Older' }).click();
    await page.getByText('No entries found up to seq 1,000.').waitFor();
  });
});

testInBrowser('the list follows the log exactly while its button offers to pause', async () => {
  await site.visit(logOf(2), {}, async (page) => {
    await browse(page, '#/messages?stream=orders', [{ stream: 'orders' }]);
    const name = page.getByRole('table').getByRole('link', { name: 'orders' }).first();
    await name.click();
    await show(page, logOf(3));
    await page.getByRole('cell', { name: 'message 3' }).waitFor();
    expect(await page.locator('.messages-bar > *').allTextContents()).toEqual(
      expect.arrayContaining(['Pause', 'Following the log']),
    );

    await name.focus();
    await page.getByText('Paused').waitFor();
    await show(page, logOf(4));
    await page.getByRole('button', { name: 'Follow' }).click();
    await page.getByRole('cell', { name: 'message 4' }).waitFor();
  });
});

testInBrowser('long names leave room for the message, and the table stays beside the open entry', async () => {
  const names = {
    stream: 'orders.order-7c9e6679-7425-40de-944b-e07fc1f90ae0',
    version: 1,
    type: 'com.example.orders.PaymentAuthorised.v1',
  };
  const headers = { 'rlog-writer': 'payments-service-of-the-european-region' };
  await site.visit(logOf(1_234_567), {}, async (page) => {
    await browse(page, '#/messages', [names, { ...names, headers }]);
    for (const hash of ['#/messages', '#/messages?seq=1234567']) {
      await page.evaluate((to) => location.assign(to), hash);
      await page.locator(hash.includes('seq') ? '.entry pre' : '.messages-preview >> nth=0').waitFor();
      for (const width of [1440, 1280, 1180, 1000, 760, 360]) {
        await page.setViewportSize({ width, height: 900 });
        const { messagePx, overhangPx } = await page.locator('.messages-listing').evaluate((listing) => ({
          messagePx: listing.querySelector('.messages-preview').clientWidth,
          overhangPx: listing.scrollWidth - listing.clientWidth,
        }));
        expect({ hash, width, overhangPx, hasRoom: messagePx >= 180 }).toEqual({
          hash,
          width,
          overhangPx: 0,
          hasRoom: true,
        });
      }
    }
  });
});

testInBrowser("a consumer's input is named, and linked if the filters can express it", async () => {
  await site.visit(logOf(1), {}, async (page) => {
    await browse(page, '#/', [{ stream: 'mail', version: 1, position: 0 }]);
    const consumer = { name: 'mail', position: 0, lag: 0, lagExact: true, waitingMs: 0, trimmed: false, active: true };
    const inputs = [
      [{ prefix: 'order-' }, 'streams order-…', ['#/messages?prefix=order-']],
      [{ types: ['paid'] }, 'types paid', ['#/messages?type=paid']],
      [{ stream: 'orders', types: ['paid', 'sent'] }, 'orders; types paid, sent', []],
      [{}, 'the whole log', ['#/messages']],
    ] as const;
    for (const [input, text, links] of inputs) {
      await setLists(page, { consumers: [{ ...consumer, input }] });
      await page.evaluate("location.hash = '#/messages?stream=mail'");
      const fact = page.getByRole('listitem').filter({ hasText: `Reads ${text}` });
      await fact.waitFor();
      expect(await fact.getByRole('link').evaluateAll((all) => all.map(({ hash }) => hash))).toEqual(links);
    }
  });
});

testInBrowser("a long node id leaves the members' actions within their panel", async () => {
  const view = logOf(1);
  await site.visit({ ...view, nodes: [...view.nodes, nodeView('node_'.repeat(12))] }, {}, async (page) => {
    await page.getByRole('link', { name: 'Cluster' }).click();
    await page.locator('.members').waitFor();
    for (const width of [1280, 1000, 360]) {
      await page.setViewportSize({ width, height: 900 });
      const overhangPx = await page.locator('.area-members').evaluate((panel) => panel.scrollWidth - panel.clientWidth);
      expect({ width, overhangPx }).toEqual({ width, overhangPx: 0 });
    }
  });
});
