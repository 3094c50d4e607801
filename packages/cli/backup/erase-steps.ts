/** Tells the operator what remains to be done after `rlog restore --erase` (docs/operations/erasure.md). */
import { topologyOf } from '#protocol/topology';
import type { Restored } from '#storage/backup/restore';

/**
 * Returns the remaining steps, numbered.
 * @param formerName the LOG_NAME in the backups. If the restored log has another name, it is a copy beside
 * the original log, and the steps leave the original alone.
 */
export function eraseSteps(
  { log, logName, formerMembers, members }: Restored,
  formerName: string,
  restoredNode: string,
): string[] {
  const names = topologyOf(logName);
  const queues = [
    ...[restoredNode, ...formerMembers].map(names.entriesQueue),
    names.committedStream,
    names.rejectedAppendsQueue,
  ];
  const otherNodesClause = members.length > 0 ? `, then ${members.join(', ')} on empty folders` : '';
  const startStep = [`Start ${restoredNode} with the new folder${otherNodesClause}.`];
  if (logName !== formerName)
    return numbered([
      [`Set LOG_NAME=${logName} and LOG_ID=${log} on the nodes of this copy.`],
      startStep,
      [`Check the copy with rlog verify --url URL. The log ${formerName} and its backups still hold the entries.`],
    ]);
  return numbered([
    [
      "With all nodes stopped, delete those of these queues that exist. VHOST is the log's virtual host:",
      ...queues.map((queue) => `rabbitmqctl delete_queue ${queue} --vhost "$VHOST"`),
    ],
    [
      `If the broker serves this log alone, and ${names.appendsQueue} and all other queues are drained, clear its disk:`,
      'export its definitions, stop it, delete its data directory, start it, and import the definitions.',
      "Otherwise the erased messages remain in RabbitMQ's files. For a shared broker, see docs/operations/erasure.md.",
    ],
    [`Set LOG_ID=${log} on every node, also on absent ones.`],
    startStep,
    [`Restart any readers of ${names.committedStream} at the offset "first": their saved offsets are invalid.`],
    [
      'Append an event to each erased stream that tells your read models to forget its data.',
      'See "Read models and snapshots" in docs/operations/erasure.md.',
    ],
    ['Check the log, and back it up:', 'rlog verify', `rlog backup ${logName}-${log}.backup`],
    ['Delete the old data folders and every earlier backup: they still hold the entries.'],
  ]);
}

function numbered(steps: readonly (readonly string[])[]): string[] {
  return steps.map((lines, at) => `${at + 1}. ${lines.join('\n     ')}`);
}
