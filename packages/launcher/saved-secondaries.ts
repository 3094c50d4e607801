/**
 * Derives the default of `--secondaries` from the log in the data folder. If a restart ran too few of the
 * log's members, they could not elect a master.
 */
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { readArguments } from '#process/cli/program';
import type { OutlineFacts } from '#protocol/log/outline';
import { pendingMembersOf } from '#protocol/nodes';
import type { MembersControl } from '#protocol/record';
import { readBase } from '#storage/disk/format/base';
import { readManifest } from '#storage/disk/format/files';
import { nodeFileSystem } from '#storage/disk/io/file-system';
import { readControls } from '#storage/disk/segments/controls';
import { DATA_DIR } from './commands';
import { findRestored, hasRunBefore } from './kept-log';
import { PROGRAM, SECONDARIES_DEFAULT, SECONDARIES_MAX } from './options';

/**
 * Returns `args` with the default in front, so that a `--secondaries` in `args` overrides it.
 *
 * @throws UsageError
 */
export async function withSavedSecondaries(args: readonly string[]): Promise<readonly string[]> {
  // The relations between the options are checked later, because they depend on the number of secondaries.
  const values = readArguments({ ...PROGRAM, relations: [] }, args)?.values;
  if (values === undefined || values['--memory']) return args;
  // The folder is missing at a first start. If it is unreadable, `Launcher.start` reports that later.
  const count = await countSecondaries(values['--data'] ?? DATA_DIR).catch(() => SECONDARIES_DEFAULT);
  return [`--secondaries=${count}`, ...args];
}

/**
 * Returns how many secondaries to start so that every member of the log runs. The folders alone do not tell:
 * a member may have lost its folder, and a removed node keeps its folder.
 */
async function countSecondaries(dataDir: string): Promise<number> {
  const present = (await readdir(dataDir)).filter((name) => secondaryNumber(name) > 0);
  const folders = ['master', ...present].map((name) => join(dataDir, name));
  if (await hasRunBefore(dataDir, folders)) {
    const configuration = await newestConfiguration(folders);
    // Former members are still pending if the first start after a restore has failed.
    const pending = configuration === undefined ? [] : pendingMembersOf(configuration);
    const notRemoved = present.filter((name) => !configuration?.removed?.includes(name));
    const fewest = pending.length > 0 ? SECONDARIES_DEFAULT : 0;
    return Math.max(fewest, ...[...nodesIn(configuration), ...notRemoved].map(secondaryNumber));
  }
  // After a restore, the other folders can only hold the former log, so their configurations do not count.
  const restored = await findRestored(folders);
  const configuration = await newestConfiguration(restored === null ? [] : [restored.directory]);
  const isAlone = configuration?.formerMembers?.length === 0;
  return Math.max(isAlone ? 0 : SECONDARIES_DEFAULT, ...[...nodesIn(configuration), ...present].map(secondaryNumber));
}

/**
 * Returns the nodes that a configuration names. `members` omits the master that wrote the configuration. In a
 * cluster of promotable nodes, that master may be named `secondary-N`. Only such a cluster has the complete
 * list `nodes`, which is therefore preferred.
 */
function nodesIn(configuration: MembersControl | undefined): readonly string[] {
  if (configuration === undefined) return [];
  return [...(configuration.nodes ?? configuration.members), ...pendingMembersOf(configuration)];
}

/** Returns the N of `secondary-N`, or 0 if the launcher would not give a secondary this name. */
function secondaryNumber(name: string): number {
  const number = Number(/^secondary-([1-9]\d*)$/.exec(name)?.[1] ?? 0);
  return number <= SECONDARIES_MAX ? number : 0;
}

/**
 * Returns the newest configuration that any store has saved beside its log. Returns undefined if there is
 * none, as with a sole node or with stores written before release 0.5.0.
 */
async function newestConfiguration(folders: readonly string[]): Promise<MembersControl | undefined> {
  // A damaged store is skipped here. Its node will repair it.
  const saved = await Promise.all(folders.map((folder) => savedControls(folder).catch(() => [])));
  const newestFirst = saved.flat().sort((a, b) => b.index - a.index);
  return newestFirst.map(({ control }) => control).find((control) => control.control === 'members');
}

async function savedControls(directory: string): Promise<OutlineFacts['controls']> {
  const location = { fileSystem: nodeFileSystem, directory };
  const { controls } = await readControls(location, (await readManifest(location))?.storeId ?? '');
  return [...(await readBase(location)).outline.controls, ...controls];
}
