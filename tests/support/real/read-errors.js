/**
 * Preloaded into a node, it fails the reads of the files whose inodes READ_ERRORS lists, as bad sectors do. A name
 * in that list stands for a small file that the node has yet to write.
 */
const fs = require('node:fs');
const { basename } = require('node:path');

const failing = new Set(process.env.READ_ERRORS.split(','));
const fails = ({ ino }) => failing.has(String(ino));
const failsAt = (descriptor) => fails(fs.fstatSync(descriptor, { bigint: true }));
const readError = () => Object.assign(new Error('EIO: i/o error, read'), { code: 'EIO', syscall: 'read' });

const { read, readSync } = fs;
fs.read = (descriptor, ...args) =>
  failsAt(descriptor) ? process.nextTick(args.at(-1), readError()) : read(descriptor, ...args);
fs.readSync = (descriptor, ...args) => {
  if (failsAt(descriptor)) throw readError();
  return readSync(descriptor, ...args);
};
const { readFile } = fs.promises;
fs.promises.readFile = async (path, ...args) => {
  if (failing.has(basename(String(path))) || fails(await fs.promises.stat(path, { bigint: true }))) throw readError();
  return readFile(path, ...args);
};
