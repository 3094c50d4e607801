/**
 * Formats the result of `rlog inspect` for a human reader. Each line has a label and one fact about the data
 * folder.
 */
import type { Voter } from '#protocol/record';
import type { Inspection } from '#storage/inspect';
import type { DamageFound } from '#storage/log-walk';

const NAME_WIDTH = 14;

export function summaryOf(found: Inspection): string {
  const { identity } = found;
  // Each force appends a reign to the identity. Without a force, the identity is just the log id.
  const wasForced = identity?.includes('/') === true;
  return [
    line('folder', found.directory),
    ...stateLines(found),
    line('log', found.logId ?? 'none yet: the store is blank'),
    ...(wasForced ? [line('identity', identity)] : []),
    line('log name', found.logName ?? 'not recorded'),
    line('store', `${found.storeId ?? 'unknown'}${found.node === null ? '' : ` of node ${found.node}`}`),
    line('log format', String(found.format)),
    line('promise', hardStateOf(found)),
    line('records', `${found.records}${found.records === 0 ? '' : `, the last one at index ${found.lastIndex}`}`),
    ...(found.baseIndex === 0 ? [] : [line('trimmed', `up to index ${found.baseIndex} (seq ${found.baseSeq})`)]),
    line('entries', found.lastSeq === 0 ? 'none' : `seq ${found.firstSeq} to ${found.lastSeq}`),
    ...unitLines(found),
    line(
      'committed',
      `at least up to index ${found.commit.index} (${found.commit.index > found.lastIndex ? 'beyond the damage' : `seq ${found.commit.seq}`})`,
    ),
    ...erasureLines(found),
    ...configurationLines(found),
    ...epochLines(found),
    line('files', `${counted(found.segments, 'segment')}, ${counted(found.bytes, 'byte')}`),
    ...(found.checkpoint === null ? [] : [line('checkpoint', `of the records up to index ${found.checkpoint}`)]),
    ...(found.tornBytes === 0
      ? []
      : [line('torn tail', `${counted(found.tornBytes, 'byte')}, which the next start truncates`)]),
    ...found.damages.map((damage) => line('DAMAGE', damageOf(damage))),
    ...found.setAside.map((folder) => line('set aside', folder)),
    ...found.losses.map((loss) => line('LOSS', loss)),
  ].join('\n');
}

function line(name: string, value: string): string {
  return `${name.padEnd(NAME_WIDTH)}${value}`;
}

function counted(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`;
}

function stateLines({ runningPid, salvage, isRenewalAsked, hasBeginPermission }: Inspection): string[] {
  const lines: string[] = [];
  if (runningPid !== null) {
    lines.push(line('in use', `by process ${runningPid}: its newest records may be missing here, or look torn`));
  }
  if (salvage !== null) {
    lines.push(
      line('being replaced', `since ${salvage.what} (${salvage.phase}); the old files are in ${salvage.folder}`),
    );
  }
  if (isRenewalAsked) lines.push(line('renewal', 'the next start gives this store a new id'));
  if (hasBeginPermission) lines.push(line('permission', 'its node may bootstrap a new log, once'));
  return lines;
}

function unitLines({ incompleteUnit: unit }: Inspection): string[] {
  if (unit === null) return [];
  return [
    line(
      'incomplete',
      `the atomic append of seq ${unit.first} to ${unit.last}; the node fetches the rest or truncates it`,
    ),
  ];
}

function erasureLines({ erasure }: Inspection): string[] {
  if (erasure === undefined) return [];
  const state = erasure.isFinished ? 'finished' : 'not finished, so the folder may still have the erased entries';
  return [line('erasure', `the newest is at index ${erasure.index}, and is ${state}`)];
}

function hardStateOf({ promised: hardState }: Inspection): string {
  if (hardState === null) return 'unknown';
  const { epoch, votedFor, log } = hardState;
  if (epoch === 0) return 'none';
  const vote = votedFor === null ? 'no vote given' : `vote given to ${votedFor}`;
  return `epoch ${epoch}${log === null ? '' : ` of log ${log}`}, ${vote}`;
}

function configurationLines({ list: configuration }: Inspection): string[] {
  if (configuration === null) return [line('voters', 'the log has no configuration')];
  const { index, voters, members, removed, forced } = configuration;
  return [
    line('voters', `${namesOf(voters.map(voterOf))} (record ${index}${forced ? ', forced by an operator' : ''})`),
    line('members', namesOf(members)),
    ...(removed.length === 0 ? [] : [line('removed', namesOf(removed))]),
  ];
}

function voterOf({ node, store }: Voter): string {
  return `${node}/${store}`;
}

function namesOf(names: readonly string[]): string {
  return names.length === 0 ? 'none' : names.join(', ');
}

function epochLines({ epochs }: Inspection): string[] {
  return epochs.map(({ epoch, reign, firstIndex, firstSeq, lastSeq }) => {
    const entries = firstSeq === null ? 'no entry' : `seq ${firstSeq} to ${lastSeq}`;
    return line(`epoch ${epoch}`, `${reign === '' ? '(no reign)' : reign} from index ${firstIndex}, ${entries}`);
  });
}

function damageOf({ file, offset, record, seq, what }: DamageFound): string {
  const at = offset === null ? '' : ` at byte ${offset}`;
  return `${file}${at}${record === null ? '' : `, record ${record}`}: ${what}${seq === undefined ? '' : ` (seq ${seq}, if it is an entry)`}`;
}
