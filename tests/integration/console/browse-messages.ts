/** Uses the Messages view of a live cluster, starting and ending on the overview. */
import type { Page } from 'playwright-core';

export async function browseMessages(page: Page, token: string): Promise<void> {
  const base = new URL('.', page.url()).href;
  const append = async (data: object) => {
    const response = await page.request.post(`${base}messages`, {
      data,
      headers: { Authorization: `Bearer ${token}` },
    });
    expect(response.status()).toBe(201);
    return ((await response.json()) as { seq: number }).seq;
  };
  await page.goto(`${base}#/messages`);
  await page.getByText('Following the log').waitFor();
  const message = '{"total":12345678901234567890}';
  const seq = await append({
    id: 'a&b',
    stream: 'orders',
    headers: { tenant: 'acme', 'rlog-writer': 'sales' },
    message,
  });
  await page.getByRole('cell', { name: message }).waitFor();
  expect(await page.locator('img').count()).toBe(0);

  await page.getByLabel('Jump to').selectOption('id');
  await page.getByLabel('Target id').fill('a&b');
  await page.keyboard.press('Enter');
  await page.reload();
  const detail = page.getByRole('region', { name: `Entry ${seq}` });
  await detail.getByText('acme').waitFor();
  expect(await detail.locator('pre').textContent()).toBe('{\n  "total": 12345678901234567890\n}');
  await jumpByTime(page, base, seq);

  await append({ stream: 'billing', expectedVersion: 0, position: seq, message: '{"stream":"orders"}' });
  await page.getByLabel('Stream or consumer').fill('billing');
  await page.keyboard.press('Enter');
  await page.getByText('Lag 0').waitFor();
  await append({ stream: 'orders', message: 'next' });
  await page.getByText('Lag 1').waitFor();

  await append({ stream: 'order-7', type: 'paid', message: 'wanted' });
  await append({ stream: 'order-7', type: 'sent', message: 'other type' });
  await append({ stream: 'user-7', type: 'paid', message: 'other prefix' });
  await append({ message: '', headers: { 'rlog-erased': 'true' } });
  await page.goto(`${base}#/messages`);
  await page.getByRole('cell', { name: /^erased/ }).waitFor();
  await page.getByRole('cell', { name: 'other prefix' }).waitFor();
  const position = page.getByRole('cell', { name: `position ${seq}` });
  expect(await position.count()).toBe(0);
  await page.getByLabel('Show positions').click();
  await position.waitFor();
  await page.getByLabel('Prefix').fill('order-');
  await page.getByLabel('Type', { exact: true }).fill('paid');
  await page.keyboard.press('Enter');
  await position.waitFor({ state: 'detached' });
  await page.getByRole('cell', { name: 'wanted' }).waitFor();
  expect(await page.locator('.messages-preview').allTextContents()).toEqual(['wanted']);
  await page.goto(`${base}#/messages?type=sent&time=2020-01-31`);
  await page
    .getByRole('region', { name: /^Entry/ })
    .getByText('other type')
    .waitFor();
  await page.goto(`${base}#/messages?type=unused&time=2020-01-31`);
  await page.getByText('No entries found.').waitFor();
  expect(await page.getByRole('region', { name: /^Entry/ }).count()).toBe(0);
  await page.goto(`${base}#/messages?stream=.`);
  await page.getByRole('alert').getByText('"." is not a stream').waitFor();
  await page.getByLabel('Stream or consumer').clear();
  await page.getByLabel('Prefix').fill('order *');
  await page.keyboard.press('Enter');
  await page
    .getByRole('alert')
    .getByText(/prefix.*must have/)
    .waitFor();

  await page.goto(`${base}#/messages`);
  await page.getByRole('cell', { name: 'other prefix' }).waitFor();
  await page.getByLabel('Header').fill('tenant=acme');
  await page.keyboard.press('Enter');
  await page.getByRole('cell', { name: 'other prefix' }).waitFor({ state: 'detached' });
  await page.getByRole('cell', { name: message }).waitFor();
  expect(await page.locator('.messages-preview').allTextContents()).toEqual([message]);

  await page.goto(`${base}#/messages`);
  await page.getByRole('cell', { name: 'other prefix' }).waitFor();
  await page.getByRole('link', { name: 'sales' }).click();
  await page.getByRole('cell', { name: 'other prefix' }).waitFor({ state: 'detached' });
  expect(await page.getByLabel('Header').inputValue()).toBe('rlog-writer:sales');

  await browseStreams(page, append);
  await page.goto(`${base}#/`);
}

/** The picker and a link lead to an entry, and a link with a day that does not exist is refused. */
async function jumpByTime(page: Page, base: string, newest: number): Promise<void> {
  await page.goto(`${base}#/messages?time=2027-02-30`);
  await page.getByRole('alert').getByText('a zone that exist').waitFor();
  await page.goto(`${base}#/messages?time=2020-01-31T09:00:00%2B0100`);
  await page.getByRole('region', { name: 'Entry 1', exact: true }).waitFor();
  await page.getByLabel('Jump to').selectOption('time');
  await page.getByLabel('Target time').fill('2999-01-31T09:00');
  await page.getByRole('button', { name: 'Go', exact: true }).click();
  await page.getByRole('region', { name: `Entry ${newest}`, exact: true }).waitFor();
  expect(page.url()).toContain(`time=${encodeURIComponent(new Date(2999, 0, 31, 9).toISOString())}`);
}

/** By keyboard, on a phone. */
async function browseStreams(page: Page, append: (data: object) => Promise<number>): Promise<void> {
  const long = (at: number) => `${'x'.repeat(120)}-${at}`;
  for (let at = 0; at <= 50; at += 1) await append({ stream: long(at), message: `entry of ${at}` });
  const markup = '<img src=x>';
  const input = JSON.stringify({ types: [markup] });
  await append({ stream: long(99).toUpperCase(), expectedVersion: 0, position: 0, message: input, w: 'majority' });
  const size = page.viewportSize() ?? { width: 1280, height: 720 };
  await page.setViewportSize({ width: 360, height: 740 });
  await page.getByRole('link', { name: 'Streams' }).press('Enter');
  const consumers = page.getByRole('table', { name: 'Consumers' });
  await consumers.getByRole('row', { name: /^billing reads orders \d+ 1 / }).waitFor();
  await consumers.getByText(`types ${markup}`).waitFor();
  let movedAgoMs = 0;
  await page.route('**/consumers*', async (route) => {
    const response = await route.fetch();
    const json = (await response.json()).map((each) => ({
      ...each,
      waitingMs: each.waitingMs && each.waitingMs + 60_000,
    }));
    await route.fulfill({ response, json });
  });
  // The backlog is old now, but the consumer has stored its position only a moment ago.
  await page.route(/\/messages\?.*stream=billing/, async (route) => {
    const response = await route.fetch();
    const ts = new Date(Date.now() - movedAgoMs).toISOString();
    await route.fulfill({ response, body: (await response.text()).replace(/"ts":"[^"]*"/g, `"ts":"${ts}"`) });
  });
  await page.reload();
  await consumers.getByRole('row', { name: /^billing .* \d{2,} s$|^billing .* min$/ }).waitFor();
  movedAgoMs = 60_000;
  await page.reload();
  await consumers.getByRole('row', { name: /^billing .*, stalled$/ }).waitFor();
  expect(await page.evaluate(() => document.documentElement.scrollWidth)).toBeLessThanOrEqual(360);
  await page.unrouteAll({ behavior: 'wait' });
  await page.getByLabel('Name begins with').fill('xx');
  await page.keyboard.press('Enter');
  const names = page.getByRole('table', { name: /^Streams/ }).getByRole('link');
  await names.first().getByText(long(50), { exact: true }).waitFor();
  expect(await names.count()).toBe(50);
  expect(await page.evaluate(() => document.documentElement.scrollWidth)).toBeLessThanOrEqual(360);
  await page.getByRole('button', { name: 'Older' }).press('Enter');
  await page.getByText('The oldest 1 stream').waitFor();
  await page.keyboard.press('Tab');
  await page.keyboard.press('Enter');
  await page.getByRole('cell', { name: 'entry of 0' }).waitFor();
  const name = page.getByRole('table').getByRole('link', { name: long(0) });
  expect(
    await name.evaluate(
      (link) => link.getBoundingClientRect().right <= link.parentElement.getBoundingClientRect().right,
    ),
  ).toBe(true);
  await page.goBack();
  await page.getByText('The oldest 1 stream').waitFor();
  await page.getByRole('button', { name: 'Skip to the consumers' }).press('Enter');
  await page.keyboard.press('Tab');
  expect(await consumers.locator(':focus').count()).toBe(1);
  await page.evaluate(() => location.assign('#/messages?header=a:1&header=b:2'));
  await page.getByRole('alert').getByText('header only once').waitFor();
  await page.setViewportSize(size);
}
