/** Names the rare states of a disk, so that a test can assert that its seeds reach them. */
import { firstIndexOf, hasStrayCopy, isHeader, MAGIC, segmentsOf } from './oracle';
import type { StoreNode, World } from './store-node';

/** For each misplaced frame, by how many bytes it passes the end of its file. */
function overhangsOf({ disk, copies, acked }: StoreNode): number[] {
  return segmentsOf(disk).flatMap((path) => {
    const [bytes, overhangs] = [disk.contentOf(path), [] as number[]];
    for (let at = bytes.indexOf(MAGIC); at >= 0 && at + 40 <= bytes.length; at = bytes.indexOf(MAGIC, at + 1)) {
      const [index, end] = [bytes.readUIntLE(at + 8, 6), at + 40 + bytes.readUInt32LE(at + 4)];
      const isInPlace = copies.some((copy) => copy.record.index === index && copy.path === path && copy.end === end);
      if (!isInPlace && index <= acked && isHeader(bytes.subarray(at), 8, index)) overhangs.push(end - bytes.length);
    }
    return overhangs;
  });
}

/** Those of a store that is about to be opened. */
export function situationsOf(node: StoreNode, { first, nodes }: World): string[] {
  const { disk, copies } = node;
  const [segments, overhangs] = [segmentsOf(disk), overhangsOf(node)];
  const damaged = copies.filter(({ isIntact }) => !isIntact);
  const trimmed = damaged.find(({ record }) => record.seq < first && first > 1);
  const others = nodes.filter((each) => each !== node).map((each) => firstIndexOf(segmentsOf(each.disk)[0] ?? '1'));
  const journal = /"name":"(.*?)","offset":0,/.exec(disk.contentOf('/log/patch.json').toString());
  const situations = {
    'a misplaced sector begins the segment after a hole': damaged.some(({ path, nextHeader }) => {
      const next = disk.contentOf(segments[segments.indexOf(path) + 1] ?? '');
      return nextHeader === 'damaged' && next.length >= 40 && isHeader(next, 24, next.readUIntLE(24, 6));
    }),
    'a misplaced frame reaches past the end of the file': overhangs.some((bytes) => bytes > 0),
    'misplaced frames end exactly with the file': overhangs.includes(0),
    'misplaced frames follow a trimmed hole': hasStrayCopy(
      disk,
      damaged.filter(({ path, record }) => path === trimmed?.path && record.seq >= first),
    ),
    "a trimmed hole lies behind the other nodes' base":
      others.length > 0 && others.every((start) => start > 1 && start <= (trimmed?.record.index ?? 0)),
    'a crash interrupts the rewriting of an unreadable header':
      journal !== null && disk.contentOf(`/log/${journal[1]}`).toString('latin1').startsWith('????'),
    'a crash interrupts a set-aside': disk.paths().includes('/log/repair.json'),
    'a crash follows the renaming of an unreadable segment': disk
      .paths()
      .some((path) => path.endsWith('.log.new') && !segments.includes(path.slice(0, -4))),
    'a crash leaves a header detached': segments.some((path) => disk.contentOf(path)[30] === 1),
    'a damaged store is opened on a full disk': damaged.length > 0 && disk.space < Infinity,
    'a store is opened while reads fail': segments.some((path) => disk.readErrorsOf(path).length > 0),
  };
  return Object.entries(situations).flatMap(([name, isMet]) => (isMet ? name : []));
}
