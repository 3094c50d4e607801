/**
 * Saves backups from the Cluster view of a live cluster through the Save dialog. No test can operate the
 * native dialog, so a file of the origin's private file system stands in for the chosen file.
 */
import type { Page } from 'playwright-core';

/** Starts a backup. The stand-in creates the file as the native dialog does, but empties no existing one. */
async function start(page: Page, overrides: object = {}): Promise<void> {
  await page.evaluate((given) => {
    globalThis.showSaveFilePicker = async () => {
      const folder = await navigator.storage.getDirectory();
      return Object.assign(await folder.getFileHandle('chosen.backup', { create: true }), given);
    };
  }, overrides);
  await page.getByRole('button', { name: 'Download backup' }).click();
}

/** Returns the bytes of every file, including the browser's temporary files. */
function filesOf(page: Page): Promise<Record<string, number[]>> {
  return page.evaluate(async () => {
    const files = {};
    for await (const [name, handle] of await navigator.storage.getDirectory())
      files[name] = [...new Uint8Array(await (await handle.getFile()).arrayBuffer())];
    return files;
  });
}

const asksBeforeLeaving = (page: Page): Promise<boolean> =>
  page.evaluate(() => !dispatchEvent(new Event('beforeunload', { cancelable: true })));

export async function backUpToFile(page: Page): Promise<Buffer> {
  await start(page);
  await page.getByText('Backup complete').waitFor();
  return Buffer.from((await filesOf(page))['chosen.backup']);
}

/** Cancels a backup and cuts others short. No file remains, or else the page names it. */
export async function failToBackUp(page: Page): Promise<void> {
  // The request gets no answer, so that the backup is still running when it is cancelled.
  await page.route('**/backup?*', () => undefined);
  await Promise.all([page.waitForRequest('**/backup?*'), start(page)]);
  expect(await asksBeforeLeaving(page)).toBe(true);
  await page.getByRole('button', { name: 'Cancel' }).click();
  await page.getByText(/^Cancelled\. Nothing was saved\. If you chose to replace a file/).waitFor();
  expect(await filesOf(page)).toEqual({});
  expect(await asksBeforeLeaving(page)).toBe(false);

  await page.route('**/backup?*', (route) => route.fulfill({ body: 'the beginning of a backup' }));
  await start(page);
  await page.getByText('Backup failed: the download was cut short').waitFor();
  expect(await filesOf(page)).toEqual({});

  await start(page, { remove: undefined });
  await page.getByText('"chosen.backup" is not a backup').waitFor();
  expect(await filesOf(page)).toEqual({ 'chosen.backup': [] });

  await page.evaluate(async () => {
    const handle = await (await navigator.storage.getDirectory()).getFileHandle('chosen.backup');
    await new Blob([Uint8Array.of(7)]).stream().pipeTo(await handle.createWritable());
  });
  await start(page);
  await page.getByText('"chosen.backup" is unchanged').waitFor();
  expect(await filesOf(page)).toEqual({ 'chosen.backup': [7] });
  await page.unrouteAll();
}

/** Signs out while a backup runs, which ends its request. Returns to the overview. */
export async function signOutDuringBackup(page: Page): Promise<void> {
  await page.getByRole('link', { name: 'Cluster' }).click();
  await page.route('**/backup?*', () => undefined);
  const [request] = await Promise.all([page.waitForRequest('**/backup?*'), start(page)]);
  await page.getByRole('link', { name: 'Overview' }).click();
  const failed = page.waitForEvent('requestfailed', (each) => each === request);
  await page.getByRole('button', { name: 'Sign out' }).click();
  await failed;
}
