#!/usr/bin/env node
/**
 * Starts `rlog`. It either hands the process to a separate program such as `rlog up` (programs.ts), or runs a
 * command (rlog.ts) and sets the exit code.
 */
import { endWithNpm } from '#launcher/end-with-npm';
import { bypassProxyOnLoopback } from '#process/loopback-proxy';
import { refuseOldNode } from '#process/version';
import { ProcessHost } from './io/process-host';
import { become, PROGRAMS } from './programs';
import { rlog, splitCommand } from './rlog';

function main(): void {
  const { name = '', others } = splitCommand(process.argv.slice(2));
  const program = PROGRAMS.get(name === 'help' ? (others[0] ?? '') : name);
  if (program !== undefined) return become(program, name === 'help' ? ['--help'] : others);
  // `npx` does not pass a signal on, so the command would run on without a report.
  const { npm_lifecycle_event: event, npm_lifecycle_script: script } = process.env;
  if (event === 'npx' && script?.includes('rlog')) endWithNpm();
  const host = new ProcessHost(process.argv.includes('--json'));
  void rlog(process.argv.slice(2), host).then((code) => host.close(code));
}

refuseOldNode(1);
bypassProxyOnLoopback(process.env);
main();
