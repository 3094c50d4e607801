import { Cleanup } from '#testing/cleanup';

it('takes down the last first, all of it though a step fails, and only once', async () => {
  const done: string[] = [];
  const cleanup = new Cleanup();
  for (const name of ['broker', 'folder', 'nodes'])
    cleanup.add(async () => {
      done.push(name);
      if (name === 'folder') throw new Error('the folder is in use');
    });
  await expect(cleanup.run()).rejects.toThrow('the folder is in use');
  await cleanup.run();
  expect(done).toEqual(['nodes', 'folder', 'broker']);
});
