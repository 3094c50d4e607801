/** Preloaded into a node, it kills the process just before the sync whose number is DIE_AT_SYNC. */
const fs = require('node:fs');

let left = Number(process.env.DIE_AT_SYNC);

const dyingBefore =
  (sync) =>
  (...args) => {
    left -= 1;
    if (left === 0) process.kill(process.pid, 'SIGKILL');
    return sync(...args);
  };

fs.fdatasync = dyingBefore(fs.fdatasync);

const { open } = fs.promises;
fs.promises.open = async (...args) => {
  const handle = await open(...args);
  handle.sync = dyingBefore(handle.sync.bind(handle));
  return handle;
};
