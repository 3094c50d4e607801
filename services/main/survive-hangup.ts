/**
 * Keeps a SIGHUP from ending a node that is still loading its modules, as `systemctl reload` right after a
 * start would. An entry point must import this file first. The signal needs no action at that time, because
 * the node has not read its files yet.
 */
process.on('SIGHUP', () => undefined);
