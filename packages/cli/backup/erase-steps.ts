/** Tells the operator what remains to be done after `rlog restore --erase` (docs/operations/erasure.md). */
import { topologyOf } from '#protocol/topology';
import type { Restored } from '#storage/backup/restore';

/** @param formerName LOG_NAME of the log in the backups, whose queues hold the entries */
export function eraseSteps({ log, logName, formerMembers }: Restored, formerName: string, node: string): string[] {
  const names = topologyOf(formerName);
  const queues = [
    ...[node, ...formerMembers].map(names.entriesQueue),
    names.committedStream,
    names.rejectedAppendsQueue,
  ];
  const others =
    formerMembers.length > 0 ? ` and SECONDARIES=${formerMembers.join()}, then the others on empty folders` : '';
  return [
    [
      'With all nodes stopped, delete those of these queues that exist:',
      ...queues.map((queue) => `rabbitmqctl delete_queue ${queue}`),
    ],
    [`Set LOG_ID=${log} on every node, also on absent ones.`],
    [`Start ${node} with the new folder${others}.`],
    ['Check the log, and back it up:', 'rlog verify', `rlog backup ${logName}-${log}.backup`],
    ['Delete the old data folders and every earlier backup: they still hold the entries.'],
  ].map((lines, at) => `${at + 1}. ${lines.join('\n     ')}`);
}
