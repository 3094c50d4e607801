/**
 * Decides which losses the log is guaranteed to survive. The nemesis and the console's lab ask before they
 * destroy a store or the broker's data. Two things would void the guarantee:
 *
 * - More than a minority of the voters is lost, in any configuration that may be in force. Entries that a
 *   majority acknowledged could then disappear (rule S4 in README.md). A voter is *lost* when its node has
 *   another store by now.
 * - A second log can run beside the existing one, because a master bootstraps it or finds it on a disk.
 */
import { blanksNeeded } from '#master/core/election/bootstrap';
import { logIdOf } from '#protocol/identity';
import type { LogRecord, MembersControl, Voter } from '#protocol/record';
import type { World } from '../model/world';

/**
 * Returns whether the node's current store may be lost, so that the lost voters remain a minority. The count
 * is cautious in two ways:
 *
 * - The store counts as a voter even if it has no vote yet, because it may be promoted just as it is lost. An
 *   ack that is still in transit can even make the master promote a store that is already lost.
 * - With fixed roles, a new master removes the former master from the voters. It may do so before it learns
 *   that another voter is lost, and the lost voters are then a larger share of those that remain. So if a
 *   voter is already lost, the count must also hold without the nodes in `masters`. All of them are left out,
 *   whichever of them leads now.
 *
 * Two stores that are lost during one configuration change can leave a configuration that only a force
 * repairs. Raft's single-server changes have the same limit.
 *
 * @param arriving the records of the disk that would replace the store, whose configurations also count
 */
export function mayLose(world: World, node: string, arriving: readonly LogRecord[] = []): boolean {
  // Where any node may lead, a new master drops nobody from the configuration.
  const droppable = world.options.isPromotable === true ? [] : world.options.masters;
  return [...configurationsInForce(world), ...newestConfigurations(arriving)].every((configuration) => {
    const possible = possibleVoters(world, configuration, node);
    const lostCount = possible.filter((voter) => isLost(world, voter)).length;
    const remaining = lostCount === 0 ? possible : possible.filter((voter) => !droppable.includes(voter.node));
    const bearsAnotherLoss = (voters: readonly Voter[]): boolean =>
      lostCount + 1 <= Math.floor((voters.length - 1) / 2);
    return [possible, remaining].every(bearsAnotherLoss);
  });
}

/** The losses that an act would add to those that have already happened. */
export interface Losses {
  /** The nodes whose disks would be lost. */
  readonly disks?: readonly string[];
  readonly brokerData?: boolean;
  /** A node would get a disk of another log. */
  readonly strangeDisk?: boolean;
  /** The records on the disk that a node would get. */
  readonly arriving?: readonly LogRecord[];
}

/**
 * Returns whether, after these losses, a second log could take appends while the nodes of the first are away.
 * That needs enough blank secondaries for a majority, and one of the following:
 *
 * - Some disk holds another log, which a master can lead or fetch.
 * - The master that may bootstrap is blank, and nothing tells it that a log exists.
 */
export function mayBootstrapBeside(
  world: World,
  { disks = [], brokerData = false, strangeDisk = false }: Losses,
): boolean {
  const { masters, inMemory = false } = world.options;
  const bootstrapNode = masters[0] ?? '';
  const secondaries = world.options.secondaries.filter((node) => node !== bootstrapNode);
  const blank = secondaries.filter((node) => disks.includes(node) || isBlank(world, node)).length;
  if (blank < blanksNeeded({ secondaries, needsVotes: true }) || logsOf(world).size === 0) return false;
  if (strangeDisk || logsOf(world).size > 1) return true;
  // The broker normally remembers that a log exists, which stops a blank master from bootstrapping. But a log
  // in memory is gone once all its nodes have restarted. If every secondary is blank, the master therefore
  // bootstraps even if the broker remembers a log.
  const hasEndedInMemory = inMemory && blank === secondaries.length;
  const isLogUnknown = brokerData || !world.broker.knowsLog || hasEndedInMemory;
  return isLogUnknown && (disks.includes(bootstrapNode) || isBlank(world, bootstrapNode));
}

/** Returns the ids of all logs that some disk holds or belongs to. */
export function logsOf(world: World): ReadonlySet<string> {
  const logs = new Set<string>();
  for (const node of world.disks.keys()) {
    const log = logAt(world, node);
    if (log !== null) logs.add(log);
  }
  return logs;
}

/** Returns the id of the log that the node's disk belongs to, or null if the disk is blank. */
export function logAt(world: World, node: string): string | null {
  const { durableRecords, hardState } = world.diskOf(node);
  const [first] = durableRecords;
  if (first?.control?.control === 'epoch') return first.control.reign;
  return hardState.identity === null ? null : logIdOf(hardState.identity);
}

/** Whether the node's disk holds no configuration and belongs to no log. */
function isBlank(world: World, node: string): boolean {
  const { durableRecords, hardState } = world.diskOf(node);
  return hardState.identity === null && !durableRecords.some(({ control }) => control?.control === 'members');
}

/**
 * Returns the voters of a configuration, and the stores that may yet become voters. These are the current
 * store of `node`, and the last store that each other member without a vote has lost.
 */
function possibleVoters(world: World, { voters, members }: MembersControl, node: string): Voter[] {
  const all = [...voters];
  for (const other of new Set([...members, node])) {
    // A voter is already in the list. But if `node` votes with a store that it has lost, its current store
    // must still be added.
    const isListed = voters.some((voter) => voter.node === other && (other !== node || !isLost(world, voter)));
    if (isListed) continue;
    const { store, lostStores } = world.diskOf(other);
    const former = [...lostStores].at(-1);
    if (other === node) all.push({ node, store });
    else if (former !== undefined) all.push({ node: other, store: former });
  }
  return all;
}

function isLost(world: World, { node, store }: Voter): boolean {
  return world.diskOf(node).lostStores.has(store);
}

/**
 * Returns the newest two configurations on every disk. The older one counts because the newest may still be
 * truncated.
 *
 * Each disk has two versions of its log. `view` includes the writes and truncations that are not durable yet,
 * and the running node acts on it. After a crash, the node may be back at `durableRecords`.
 */
function configurationsInForce(world: World): MembersControl[] {
  const configurations: MembersControl[] = [];
  for (const { view, durableRecords } of world.disks.values()) {
    for (const log of view === durableRecords ? [durableRecords] : [view, durableRecords])
      configurations.push(...newestConfigurations(log));
  }
  return configurations;
}

function newestConfigurations(log: readonly LogRecord[]): MembersControl[] {
  const configurations: MembersControl[] = [];
  for (let at = log.length - 1; at >= 0 && configurations.length < 2; at -= 1) {
    const control = log[at]?.control;
    if (control?.control === 'members') configurations.push(control);
  }
  return configurations;
}
