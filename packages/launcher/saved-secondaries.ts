/** Finds the default of `--secondaries` in the data folder: too few of a log's members cannot elect a master. */
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { readArguments } from '#process/cli/program';
import type { OutlineFacts } from '#protocol/log/outline';
import type { MembersControl } from '#protocol/record';
import { readBase } from '#storage/disk/format/base';
import { readManifest } from '#storage/disk/format/files';
import { nodeFileSystem } from '#storage/disk/io/file-system';
import { readControls } from '#storage/disk/segments/controls';
import { DATA_DIR } from './commands';
import { hasRunBefore } from './kept-log';
import { PROGRAM, SECONDARIES_DEFAULT, SECONDARIES_MAX } from './options';

/** Puts the default before the arguments, where a `--secondaries` among them overrides it. @throws UsageError */
export async function withSavedSecondaries(args: readonly string[]): Promise<readonly string[]> {
  // The relations between the options depend on the number.
  const values = readArguments({ ...PROGRAM, relations: [] }, args)?.values;
  if (values === undefined || values['--memory']) return args;
  // The launcher explains a folder that cannot be read.
  const count = await countSecondaries(values['--data'] ?? DATA_DIR).catch(() => SECONDARIES_DEFAULT);
  return [`--secondaries=${count}`, ...args];
}

/** A member may have lost its folder, and a removed one keeps it. */
async function countSecondaries(dataDir: string): Promise<number> {
  const present = (await readdir(dataDir)).filter((name) => secondaryNumber(name) > 0);
  const folders = ['master', ...present].map((name) => join(dataDir, name));
  if (!(await hasRunBefore(dataDir, folders))) return Math.max(SECONDARIES_DEFAULT, ...present.map(secondaryNumber));
  const { members = [], nodes = members, removed = [] } = (await newestConfiguration(folders)) ?? {};
  return Math.max(0, ...[...nodes, ...present.filter((name) => !removed.includes(name))].map(secondaryNumber));
}

/** 0: the launcher gives no secondary this name. */
function secondaryNumber(name: string): number {
  const number = Number(/^secondary-([1-9]\d*)$/.exec(name)?.[1] ?? 0);
  return number <= SECONDARIES_MAX ? number : 0;
}

/** Undefined: no store has saved one beside its log, as with a sole node, or before 0.5.0. */
async function newestConfiguration(folders: readonly string[]): Promise<MembersControl | undefined> {
  // A damaged store is repaired by its node.
  const saved = await Promise.all(folders.map((folder) => savedControls(folder).catch(() => [])));
  const newestFirst = saved.flat().sort((a, b) => b.index - a.index);
  return newestFirst.map(({ control }) => control).find((control) => control.control === 'members');
}

async function savedControls(directory: string): Promise<OutlineFacts['controls']> {
  const location = { fileSystem: nodeFileSystem, directory };
  const { controls } = await readControls(location, (await readManifest(location))?.storeId ?? '');
  return [...(await readBase(location)).outline.controls, ...controls];
}
