/**
 * Defines `rlog verify`, which reads all nodes side by side and checks that they hold the same log (see
 * ../cluster/compare.ts). With operands, it checks backup files or data folders for damage instead (see
 * ../backup/verify.ts).
 */
import { defineProgram, flag } from '#process/cli/program';
import { verifyBackups } from '../backup/verify';
import { type Compared, compareLogs } from '../cluster/compare';
import { findNodes, masterOf, type SeenNode } from '../cluster/nodes';
import { type Context, defineCommand } from '../command-line/command';
import { STALE, UNCOMMITTED } from '../command-line/read-mode';
import { PendingErasures } from '../erasure/pending';
import { EXIT } from '../io/outcome';

/** The number of entries between two progress reports. */
const PROGRESS_EVERY = 256;

const ERASURE_IN_DOUBT =
  'Some entries are erased on only some nodes, and no master could tell whether an erasure is unfinished.';

export const VERIFY = defineCommand(
  defineProgram({
    does: 'Checks that all nodes hold the same log, or verifies backups.',
    synopsis: [
      'rlog verify [options]',
      'rlog verify FILE…        checks every record of backup files, backup sets or data folders, offline',
    ],

    options: { '--committed': flag('only committed entries, which survive any failover') },
    operands: { min: 0, max: Number.POSITIVE_INFINITY, rule: '' },
    notes: `Reads the given nodes, the master and all members. A lagging node passes if it holds a prefix of the
log, and a node that has not finished an erasure may still have its entries.
Backups must form chains, each with a full backup and without a hole. One increment alone passes.
Exit codes: 1 a difference, gap, duplicate or damage was found; 4 the check is incomplete,
because a node could not be read or no master listed the members.

Examples:
  rlog verify --url http://127.0.0.1:8000
  rlog verify backups
  rlog verify sunday.backup monday.backup`,
  }),
  async ({ values }, context) => {
    const mode = values['--committed'] ? STALE : UNCOMMITTED;
    const nodes = await findNodes(context);
    const erasures = await PendingErasures.of(context.connect(context.urls, 0));
    const read = await compareLogs(
      nodes.map(({ name, url, health, trouble, isBalanced }) => ({
        name,
        trouble: isBalanced ? `${url} is a load balancer: name each node in --url` : trouble,
        entries: health === null || isBalanced ? null : context.connect([url], 0).read(mode),
      })),
      progressOf(nodes, context),
      (node) => erasures.mayHaveOriginals(node),
    );
    // A result has a `fault` if the node's log is wrong, and `trouble` if the log could not be read. A node
    // that meets a damaged entry just aborts its response, and reports the cause under `losses` in its
    // health. So a failed read from a node with losses counts as a fault.
    const compared = read.map((node, at) => {
      const hasReadFailed = node.trouble !== '';
      const loss = hasReadFailed ? nodes[at]?.health?.losses?.[0] : undefined;
      return { ...node, fault: node.fault ?? loss ?? null };
    });
    const last = Math.max(0, ...compared.map((node) => node.last));
    const rows = compared.map((node) => [node.name, node.count, node.last, verdictOf(node, last)]);
    const isSound = compared.every(({ fault }) => fault === null);
    const unread = compared.filter(({ trouble }) => trouble !== '').map(({ name }) => name);
    const isComplete = unread.length === 0 && masterOf(nodes) !== null && !erasures.isInDoubt;
    await context.output.table(
      { ok: isSound && isComplete, last, nodes: compared },
      ['node', 'entries', 'last', 'result'],
      rows,
    );
    if (!isSound) return EXIT.refused;
    if (erasures.isInDoubt) await context.output.say(ERASURE_IN_DOUBT);
    else
      await context.output.say(
        isComplete ? successMessage(compared.length) : incompleteMessage(unread, compared.length),
      );
    return isComplete ? EXIT.done : EXIT.unreachable;
  },
  [],
  ({ operands }, local) => (operands.length > 0 ? verifyBackups(operands, local) : null),
);

function successMessage(count: number): string {
  const what = count === 1 ? 'The only node holds its entries' : 'The nodes hold the same entries';
  return `${what} in one order, without a gap or a duplicate.`;
}

/** Explains why the comparison may not have covered every node. */
function incompleteMessage(unread: readonly string[], count: number): string {
  if (unread.length === 0) return 'No master listed the members: other nodes may not have been compared.';
  return `Only ${count - unread.length} of ${count} nodes were compared. Not read: ${unread.join(', ')}.`;
}

function progressOf(nodes: readonly SeenNode[], { host }: Context): (seq: number) => void {
  const head = Math.max(0, ...nodes.map(({ health }) => health?.head ?? 0));
  return (seq) => {
    if (seq % PROGRESS_EVERY !== 0) return;
    host.progress(`${seq} of ${head} entries compared, ${Math.floor((100 * seq) / Math.max(head, seq))} %`);
  };
}

function verdictOf({ fault, trouble, last }: Compared, lastOfAll: number): string {
  if (fault !== null) return fault;
  if (trouble !== '') return trouble;
  return last === lastOfAll ? 'complete' : `${lastOfAll - last} behind`;
}
