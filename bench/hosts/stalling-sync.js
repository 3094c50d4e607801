/** Preloaded into a node: after SIGUSR2, no fdatasync completes. */
const fs = require('node:fs');

process.once('SIGUSR2', () => {
  fs.fdatasync = () => undefined;
});
