/**
 * Imitates how Homebrew installs RabbitMQ with a keg-only Erlang, which is on no PATH but that of the
 * wrapper.
 */
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** Returns the folder for the user's PATH, and the keg's `epmd`. Both lead to the given programs. */
export function imitateHomebrew(prefix: string, real: { script: string; epmd: string }) {
  const folders = ['Cellar/rabbitmq/4.3.6/sbin', 'Cellar/erlang@28/28.5/bin', 'opt', 'sbin'];
  for (const folder of folders) mkdirSync(join(prefix, folder), { recursive: true });
  symlinkSync(real.epmd, join(prefix, 'Cellar/erlang@28/28.5/bin/epmd'));
  symlinkSync('../Cellar/erlang@28/28.5', join(prefix, 'opt/erlang@28'));
  const erlang = join(prefix, 'opt/erlang@28/bin');
  const wrapper = `#!/bin/bash\nPATH="${erlang}:$PATH" exec "${real.script}" "$@"\n`;
  writeFileSync(join(prefix, 'Cellar/rabbitmq/4.3.6/sbin/rabbitmq-server'), wrapper, { mode: 0o755 });
  symlinkSync('../Cellar/rabbitmq/4.3.6/sbin/rabbitmq-server', join(prefix, 'sbin/rabbitmq-server'));
  return { sbin: join(prefix, 'sbin'), epmd: join(erlang, 'epmd') };
}
