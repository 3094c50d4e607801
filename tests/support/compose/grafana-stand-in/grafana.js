#!/usr/bin/env node
/**
 * Imitates how Grafana keeps its admin's password: the setting applies only to a new database, and
 * `grafana cli admin reset-admin-password` replaces the stored one. The server answers 200 or 401 to a login.
 */
const { existsSync, readFileSync, writeFileSync } = require('node:fs');
const { createServer } = require('node:http');

const database = `${process.env.GF_PATHS_DATA}/grafana.db`;
const command = process.argv.slice(2).join(' ');
if (!existsSync(database)) writeFileSync(database, process.env.GF_SECURITY_ADMIN_PASSWORD);

if (/^cli .*admin reset-admin-password --password-from-stdin$/.test(command)) {
  writeFileSync(database, readFileSync(0, 'utf8').split('\n')[0]);
} else if (command === 'server') {
  const login = `Basic ${btoa(`admin:${readFileSync(database, 'utf8')}`)}`;
  createServer(({ headers }, response) => response.writeHead(headers.authorization === login ? 200 : 401).end()).listen(
    3000,
  );
  process.on('SIGTERM', () => process.exit());
} else throw new Error(`unknown command: ${command}`);
