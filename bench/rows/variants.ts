/** This build against another one, and on another version of Node. */
import { execFileSync } from 'node:child_process';
import { buildNameOf } from '../load/builds';
import { inPairs } from '../load/pairs';
import type { Row, RowResult } from '../row';
import { LINES, rateOf } from './appends';

/** @param dist the other build, whose checkout's folder names it in the table */
export function againstBuild(dist: string): Row {
  const name = buildNameOf(dist);
  return {
    id: 'other-dist',
    title: `appends against ${name}`,
    async measure(context) {
      const [ours, other] = [await context.newCluster(2), await context.newCluster(2, {}, { dist })];
      const rows: RowResult[] = [];
      for (const lines of [1, LINES]) {
        const compared = await inPairs(context, rateOf(ours, { lines }), name, rateOf(other, { lines }));
        const title = `${lines === 1 ? 'single' : 'bulk'} ${this.title}`;
        rows.push({ id: `${this.id}-${lines}`, title, unit: 'entries/s', ...compared, floor: 0.95, goal: 1 });
      }
      await Promise.all([ours.stop(), other.stop()]);
      return { rows };
    },
  };
}

/** @param node the executable of the other version */
export function onOtherNode(node: string): Row {
  const version = execFileSync(node, ['-p', 'process.versions.node'], { encoding: 'utf8' }).trim();
  return {
    id: 'other-node',
    title: `bulk appends without ids on Node ${version}`,
    async measure(context) {
      const [ours, other] = [await context.newCluster(2), await context.newCluster(2, {}, { node })];
      const shape = { lines: LINES, hasIds: false };
      const compared = await inPairs(
        context,
        rateOf(other, shape),
        `Node ${process.versions.node}`,
        rateOf(ours, shape),
      );
      await Promise.all([ours.stop(), other.stop()]);
      return { rows: [{ id: this.id, title: this.title, unit: 'entries/s', ...compared, floor: 0.95, goal: 1.1 }] };
    },
  };
}
