/** What a real browser lets a page of another origin do to a node without a token. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import { launchBrowser, testInBrowser } from '#tests/support/browser';
import { TwoNodes } from '#tests/support/http/two-nodes';

testInBrowser('no fetch, beacon or form of another origin reaches the master', async () => {
  const nodes = await TwoNodes.start();
  const site = createServer((_, response) => response.setHeader('Content-Type', 'text/html').end('<p>a page'));
  await once(site.listen(0, '127.0.0.1'), 'listening');
  const browser = await launchBrowser();
  try {
    const transfer = jest.spyOn(nodes.master, 'transfer');
    const attempts = [
      (url) => fetch(url, { method: 'POST', mode: 'no-cors' }).then(({ type }) => type),
      (url) => navigator.sendBeacon(url),
      (url) =>
        document.body
          .appendChild(Object.assign(document.createElement('form'), { action: url, method: 'post' }))
          .submit(),
    ];
    for (const service of [nodes.masterService, nodes.secondaryService]) {
      const url = `${service.url}/members/transfer`;
      for (const attempt of attempts) {
        const page = await browser.newPage();
        await page.goto(`http://127.0.0.1:${site.address().port}`);
        const [response] = await Promise.all([page.waitForResponse(url), page.evaluate(attempt, url)]);
        expect(response.status()).toBe(403);
      }
    }
    expect(transfer).not.toHaveBeenCalled();

    const own = await browser.newPage();
    await own.goto(`${nodes.masterService.url}/livez`);
    await own.evaluate(attempts[0], '/members/transfer');
    expect(transfer).toHaveBeenCalledTimes(1);
  } finally {
    await browser.close();
    site.close();
    await nodes.stop();
  }
});
