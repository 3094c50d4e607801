/**
 * Judges what the soak has probed. The rules are pure functions.
 *
 * A leak raises the lowest value of a quantity, whereas a change of role or a merge of an index raises single
 * values. The rules therefore leave out the first fifth of the run, in which the code is compiled, and
 * compare the lowest value in the first third of the rest with the lowest in its last third.
 */
import { digits } from '../digits';
import type { Heap } from '../recorders/heap';

export const MIB = 2 ** 20;
const SETTLING_SHARE = 0.2;

/** The slots of one of a node's concurrency limits. */
export interface Slots {
  /** What takes a slot, in the plural. */
  readonly of: string;
  readonly free: number;
  readonly max: number;
}

/** What an idle node holds. */
export interface NodeState extends Heap {
  readonly node: string;
  /** The number of open descriptors that `unexplainedDescriptors` counts. */
  readonly descriptors: number;
  readonly slots: readonly Slots[];
}

/** The cluster at the end of an interval. */
export interface Probed {
  readonly head: number;
  readonly nodes: readonly NodeState[];
}

/** Something that must level off. */
export interface Quantity {
  readonly id: string;
  readonly name: string;
  readonly unit: string;
  readonly of: (state: NodeState) => number;
  /** Returns the legitimate growth while the log grows by this many entries. */
  readonly allowed: (entries: number) => number;
}

export const QUANTITIES: readonly Quantity[] = [
  {
    id: 'heap',
    name: 'heap after a collection',
    unit: 'MiB',
    of: ({ objectBytes }) => objectBytes / MIB,
    // No object is kept for an entry. The allowance covers V8's type feedback, the objects of the bounded
    // caches, and the difference between the roles.
    allowed: () => 4,
  },
  {
    id: 'buffers',
    name: 'buffers after a collection',
    unit: 'MiB',
    of: ({ bufferBytes }) => bufferBytes / MIB,
    // The caches of records and of index blocks hold 16 MiB each, and fill only as fast as the log is read.
    // An entry adds 2 bytes to the Bloom filter of each of two indexes, and a little to the sparse indexes.
    allowed: (entries) => 32 + (8 * entries) / MIB,
  },
  {
    id: 'descriptors',
    name: 'descriptors beyond its data files',
    unit: 'descriptors',
    of: ({ descriptors }) => descriptors,
    // The reading thread starts on demand, and its event loop takes four descriptors.
    allowed: () => 4,
  },
];

/** The lowest values of a quantity on one node, early and late in the run. */
export interface Growth {
  readonly node: string;
  readonly early: number;
  readonly late: number;
  readonly allowed: number;
}

export function settledOf<Sample>(samples: readonly Sample[]): readonly Sample[] {
  return samples.slice(Math.ceil(samples.length * SETTLING_SHARE));
}

export function growthsOf(samples: readonly Probed[], { of, allowed }: Quantity): Growth[] {
  const settled = settledOf(samples);
  const third = Math.ceil(settled.length / 3);
  const entries = (settled.at(-1)?.head ?? 0) - (settled[0]?.head ?? 0);
  return (settled[0]?.nodes ?? []).map(({ node }) => {
    const values = settled.flatMap(({ nodes }) => nodes.filter((state) => state.node === node)).map(of);
    const early = Math.min(...values.slice(0, third));
    const late = Math.min(...values.slice(-third));
    return { node, early, late, allowed: allowed(entries) };
  });
}

/** Returns a sentence for each node and quantity that has not levelled off. */
export function growthViolations(samples: readonly Probed[]): string[] {
  return QUANTITIES.flatMap((quantity) =>
    growthsOf(samples, quantity)
      .filter(({ early, late, allowed }) => late - early > allowed)
      .map(({ node, early, late, allowed }) => {
        const growth = `from ${digits(early)} to ${digits(late)} ${quantity.unit}`;
        return `${node}: its ${quantity.name} grew ${growth}, and a growth of ${digits(allowed)} is allowed`;
      }),
  );
}

/** Returns a sentence for each limit with a lost slot, or with a slot that was given back twice. */
export function slotViolations({ node, slots }: NodeState): string[] {
  return slots
    .filter(({ free, max }) => free !== max)
    .map(({ of, free, max }) => `${node}: ${free} of its ${max} slots for ${of} are free`);
}

export function lostSlots({ slots }: NodeState): number {
  return slots.reduce((sum, { free, max }) => sum + max - free, 0);
}

/**
 * Counts the descriptors that the files of the log do not explain. Each file explains one descriptor, so a
 * file that is opened again and again counts, and so does a deleted one.
 * @param targets what each descriptor refers to, as /proc shows it
 */
export function unexplainedDescriptors(targets: readonly string[], dataDir: string): number {
  const files = targets.filter((target) => target.startsWith(`${dataDir}/`) && !target.endsWith(' (deleted)'));
  return targets.length - new Set(files).size;
}

/** Returns how the seqs that a reader has seen differ from the appended ones, or null if they are equal. */
export function differenceOf(seen: readonly number[], appended: readonly number[]): string | null {
  for (let at = 0; at < Math.max(seen.length, appended.length); at += 1)
    if (seen[at] !== appended[at]) return `seq ${seen[at] ?? 'none'} in the place of seq ${appended[at] ?? 'none'}`;
  return null;
}

export function summaryOf(state: NodeState): string {
  const quantities = QUANTITIES.map(({ id, of }) => `${id} ${digits(of(state))}`);
  return `${state.node}: ${quantities.join(', ')}, lost slots ${lostSlots(state)}`;
}
