/** Unpacks RabbitMQ and Erlang into a folder with the machine's package managers, without root. */
import { mkdirSync, readdirSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import type { Environment } from '#process/settings';
import { messageOf } from '../launch-error';
import { findExecutable } from '../private-node';

const PACKAGE = 'rabbitmq-server';

export interface Workspace {
  /**
   * The folder to unpack into. It starts empty and is never moved, so unpacked files may contain its path.
   */
  readonly folder: string;
  /** Runs a command in `folder` and resolves with its stdout. */
  readonly run: (...command: string[]) => Promise<string>;
  readonly log: (line: string) => void;
}

export interface Unpacked {
  /** Folder of `rabbitmq-server` and `rabbitmqctl`. */
  readonly scripts: string;
  /** Folder of `erl` and `epmd`. */
  readonly erlang: string;
  /** Variables that these commands need. */
  readonly env: Readonly<Record<string, string>>;
}

export interface Source {
  readonly name: string;
  readonly unpack: (workspace: Workspace) => Promise<Unpacked>;
}

/** Returns the package managers that this machine has, the one with the smallest download first. */
export function findSources(env: Environment): Source[] {
  const find = (name: string): string | undefined => findExecutable(name, env, []);
  // After `conda init`, `conda` is a shell function and may not be on the PATH. CONDA_EXE (or MAMBA_EXE) then
  // holds the path of the program.
  const conda = find('micromamba') ?? find('mamba') ?? find('conda') ?? env.MAMBA_EXE ?? env.CONDA_EXE;
  return [
    ...(find('apt-get') && find('dpkg') ? [{ name: 'apt-get', unpack: fromApt }] : []),
    ...(conda ? [{ name: basename(conda), unpack: (workspace: Workspace) => fromConda(conda, workspace) }] : []),
  ];
}

async function fromConda(conda: string, { folder, run }: Workspace): Promise<Unpacked> {
  const prefix = join(folder, 'conda');
  await run(conda, 'create', '--yes', '--prefix', prefix, '--override-channels', '--channel', 'conda-forge', PACKAGE);
  return { scripts: join(prefix, 'lib/rabbitmq/sbin'), erlang: join(prefix, 'bin'), env: {} };
}

async function fromApt(workspace: Workspace): Promise<Unpacked> {
  const { folder, run, log } = workspace;
  await downloadDebs(workspace);
  log('unpacking');
  for (const deb of readdirSync(folder).filter((name) => name.endsWith('.deb'))) {
    await run('dpkg', '--extract', deb, '.');
    rmSync(join(folder, deb));
  }
  const erlang = join(folder, 'usr/lib/erlang');
  const paths = readdirSync(folder, { recursive: true, encoding: 'utf8' });
  const find = (pattern: RegExp): string[] => paths.filter((at) => pattern.test(at)).map((at) => join(folder, at));
  // Debian's `erl` scripts have their root path built in and ignore ERL_ROOTDIR, so the path is rewritten.
  // That includes the script in erts-*, with which RabbitMQ starts epmd.
  for (const erl of find(/^usr\/lib\/erlang\/(erts-[\d.]+\/)?bin\/erl$/))
    writeFileSync(erl, readFileSync(erl, 'utf8').replaceAll(/(?<=ROOTDIR="?)\/usr\/lib\/erlang/g, erlang));
  const home = join(realpathSync(join(folder, 'usr/lib/rabbitmq/bin', PACKAGE)), '../..');
  const libraries = find(/^(usr\/)?lib(\/\w+-linux-\w+)?$/);
  const env = { RABBITMQ_PLUGINS_DIR: join(home, 'plugins'), LD_LIBRARY_PATH: libraries.join(':') };
  return { scripts: join(home, 'sbin'), erlang: join(erlang, 'bin'), env };
}

/** Downloads RabbitMQ, all of Erlang that it needs, and the shared libraries that the system lacks. */
async function downloadDebs({ folder, run, log }: Workspace): Promise<void> {
  const state = join(folder, 'apt');
  mkdirSync(join(state, 'lists/partial'), { recursive: true });
  writeFileSync(join(state, 'conf'), aptConf(state));
  const apt = (...args: string[]): Promise<string> => run('apt-get', '--config-file', join(state, 'conf'), ...args);
  log('fetching the package lists');
  // An unreachable repository matters only if the package cannot be resolved without it.
  const updateFailure = await apt('update').then(() => '', messageOf);
  const plan = await apt('--simulate', '--no-install-recommends', 'install', PACKAGE).catch((cause: unknown) => {
    throw new Error(`${messageOf(cause)}\n  ${updateFailure}`.trimEnd(), { cause });
  });
  const selections = await run('dpkg', '--get-selections');
  const native = await run('dpkg', '--print-architecture');
  const installed = new Set(selections.replaceAll(`:${native}`, '').match(/^\S+(?=\s+(install|hold)$)/gm));
  const names = (plan.match(/(?<=^Inst )\S+/gm) ?? []).filter(
    (name) => /erlang|rabbitmq/.test(name) || (/^z?lib/.test(name) && !installed.has(name)),
  );
  log(`downloading ${names.length} packages`);
  await apt('download', ...names);
  rmSync(state, { recursive: true });
}

/**
 * Returns an apt configuration that keeps the system's repositories, keys and proxy, but stores its state in
 * `state`.
 *
 * - The package lists are private, because the system's lists may be empty or stale.
 * - The dpkg status is empty, so that apt names every dependency.
 * - The update hooks are cleared, because they would change the system.
 */
function aptConf(state: string): string {
  return `#clear APT::Update;
APT::Update::Error-Mode "any";
Acquire::Languages "none";
Dir::State::Lists "${state}/lists";
Dir::State::status "/dev/null";
Dir::Log "${state}";
Dir::Cache "${state}";
Dir::Cache::pkgcache "pkgcache.bin";
`;
}
