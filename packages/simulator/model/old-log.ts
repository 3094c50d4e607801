/** Gives a cluster that has not started yet a log of format 2, which has no format record (rule F1). */
import { stampedEntry } from '#protocol/entry';
import { withNodes } from '#protocol/nodes';
import { controlRecord, entryRecords, type MembersControl } from '#protocol/record';
import type { World } from './world';

interface OldLog {
  readonly texts: readonly string[];
  /** The number of entries that are committed. Every node holds them. */
  readonly committed: number;
  /** Returns the number of further entries that a secondary holds. By default it holds all. */
  readonly uncommittedOf?: (node: string) => number;
}

const REIGN = '0123456789abcdef';
/** The log begins with its epoch record and one configuration. */
const CONTROL_COUNT = 2;

/** Writes the log to the disks of the first master and of the secondaries, and returns those nodes. */
export function writeOldLog(world: World, { texts, committed, uncommittedOf = () => texts.length }: OldLog): string[] {
  const { masters, secondaries, isPromotable = false } = world.options;
  const [master = ''] = masters;
  const members = secondaries.filter((node) => node !== master);
  const nodes = [master, ...members];
  const voters = nodes.map((node) => ({ node, store: world.diskOf(node).store }));
  const configuration: MembersControl = { control: 'members', voters, members };
  const { store } = world.diskOf(master);
  const entries = texts.map((message, at) =>
    stampedEntry({ seq: at + 1, epoch: 1, id: `old-${at + 1}`, ts: world.timestamp }, { message }),
  );
  const records = [
    controlRecord({ index: 1, epoch: 1, seq: 0 }, { control: 'epoch', reign: REIGN, node: master, store }),
    controlRecord({ index: 2, epoch: 1, seq: 0 }, isPromotable ? withNodes(configuration, master) : configuration),
    ...entryRecords(CONTROL_COUNT + 1, entries),
  ];
  const commit = CONTROL_COUNT + committed;
  const hardState = { epoch: 1, reign: REIGN, votedFor: `${master}/${store}`, log: REIGN, identity: REIGN, commit };
  for (const node of nodes) {
    const disk = world.diskOf(node);
    const durableRecords = node === master ? records : records.slice(0, commit + uncommittedOf(node));
    disk.restore({ base: 0, store: disk.store, durableRecords, hardState });
  }
  return nodes;
}
