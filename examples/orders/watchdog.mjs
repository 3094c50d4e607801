/** The watchdog of docs/guide.md. A whole batch must fit into its limit. */
const LIMIT_MS = 120_000;
const running = new Set();

export async function watched(work) {
  const call = { startedAt: performance.now() };
  running.add(call);
  try {
    return await work();
  } finally {
    running.delete(call);
  }
}

export function isStuck() {
  return [...running].some(({ startedAt }) => performance.now() - startedAt > LIMIT_MS);
}
