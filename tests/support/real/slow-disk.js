/**
 * Preloaded into a node, it delays each sync. SLOW_DISK names a file with a `DiskPace` (disk-pace.ts), which
 * is read at each sync and may be missing.
 */
const fs = require('node:fs');
const { setTimeout: delay } = require('node:timers/promises');

/** Bytes written since the last sync, by descriptor. */
const unsynced = new Map();

const POLL_MS = 20;

function pace() {
  return fs.existsSync(process.env.SLOW_DISK) ? JSON.parse(fs.readFileSync(process.env.SLOW_DISK, 'utf8')) : {};
}

async function wait(descriptor) {
  const bytes = unsynced.get(descriptor) ?? 0;
  unsynced.delete(descriptor);
  while (pace().isHeld) await delay(POLL_MS);
  const { syncMs = 0, bytesPerMs = Number.POSITIVE_INFINITY, error } = pace();
  if (error !== undefined) throw Object.assign(new Error(`${error}: fdatasync`), { code: error });
  const ms = syncMs + bytes / bytesPerMs;
  if (ms > 0) await delay(ms);
}

const { write, fdatasync } = fs;
fs.write = (descriptor, ...args) => {
  if (typeof args[2] === 'number') unsynced.set(descriptor, (unsynced.get(descriptor) ?? 0) + args[2]);
  return write(descriptor, ...args);
};
fs.fdatasync = (descriptor, done) => void wait(descriptor).then(() => fdatasync(descriptor, done), done);

const { open } = fs.promises;
fs.promises.open = async (...args) => {
  const handle = await open(...args);
  const sync = handle.sync.bind(handle);
  handle.sync = () => wait(handle.fd).then(sync);
  return handle;
};
