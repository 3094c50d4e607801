/** Keeps the latest steps of the state machines as sentences, for the panel "Last steps". */

import { list } from '#console/page/format';
import type { AppendAnswer, MasterEffect, MasterEvent } from '#master/core/events';
import type { LogEvent } from '#protocol/log-events';
import { capitalLabel, nodeLabel } from '#protocol/node-label';
import type { SecondaryEffect, SecondaryEvent } from '#secondary/core/events';
import type { World } from '#simulator/model/world';
import { describeMessage, describeRecords, isRoutine } from './wording';

type Event = MasterEvent | SecondaryEvent;
type Effect = MasterEffect | SecondaryEffect;

const LINES_MAX = 30;

export interface JournalLine {
  readonly id: number;
  readonly atMs: number;
  readonly text: string;
  /**
   * Whether the line tells nothing beyond heartbeats, announces or the saving of the hard state. The next
   * line replaces such a line.
   */
  readonly isRoutine: boolean;
}

export class Journal {
  /** The latest lines, oldest first. */
  readonly lines: JournalLine[] = [];
  private lastId = 0;
  /** The number of duplicates that each secondary's state machine had discarded by its last step. */
  private readonly duplicates = new WeakMap<object, number>();

  constructor(private readonly world: World) {
    world.onStep = (node, event, effects) => this.record(node, event as Event, effects as readonly Effect[]);
  }

  note(text: string, isRoutine = false): void {
    if (this.lines.at(-1)?.isRoutine === true) this.lines.pop();
    this.lastId += 1;
    this.lines.push({ id: this.lastId, atMs: this.world.now, text, isRoutine });
    if (this.lines.length > LINES_MAX) this.lines.shift();
  }

  private record(node: string, event: Event, effects: readonly Effect[]): void {
    if (event.type === 'tick' && effects.length === 0) return;
    const clauses = new Set<string>();
    let isNotable = false;
    for (const part of [event, ...effects]) {
      const clause = 'do' in part ? describeEffect(part) : describeEvent(part);
      if (clause === undefined) continue;
      clauses.add(clause);
      isNotable ||= !isRoutinePart(part);
    }
    if (this.isBatchOfPastEpoch(node, event)) clauses.add('discards it, because its epoch is over');
    if (this.checkForNewDuplicate(node)) clauses.add('discards the duplicate');
    this.note(`${capitalLabel(node)} ${list([...clauses]) || 'updates its state'}.`, !isNotable);
  }

  private isBatchOfPastEpoch(node: string, event: Event): boolean {
    if (event.type !== 'delivery' || event.message.type !== 'entries') return false;
    return event.message.epoch < (this.world.secondaryOf(node)?.machine.epoch ?? 0);
  }

  /** Whether the node has discarded a duplicate since the previous call for that node. */
  private checkForNewDuplicate(node: string): boolean {
    const secondary = this.world.secondaryOf(node)?.machine;
    if (secondary === undefined) return false;
    const before = this.duplicates.get(secondary) ?? 0;
    this.duplicates.set(secondary, secondary.duplicateEntries);
    return secondary.duplicateEntries > before;
  }
}

const EVENTS: Partial<Record<Event['type'], string>> = {
  written: 'begins to sync its disk',
  stored: 'finishes syncing its disk',
  storeFailed: 'fails to write to its disk',
  hardStateSaved: 'has saved its epoch, vote and commit index',
  up: 'connects to the broker',
  down: 'loses the broker',
  locked: 'finds the lock taken',
  confirmed: 'gets the broker’s confirm',
  unconfirmed: 'learns that a publish failed',
  transfer: 'is asked to transfer leadership',
  giveUp: 'stops waiting for an append',
  shutdown: 'leaves its role',
};

const EFFECTS: Partial<Record<Effect['do'], string>> = {
  truncate: 'truncates its log',
  saveHardState: 'saves its epoch, vote and commit index',
  declare: 'declares the exchange and the queues',
  consume: 'starts consuming its queue',
  stopConsuming: 'stops consuming its queue',
  requeue: 'requeues a batch',
  yield: 'releases the lock',
  installSnapshot: 'installs a snapshot',
  halt: 'exits',
};

const TRANSITIONS: Partial<Record<LogEvent, string>> = {
  'election.started': 'starts an election',
  'leader.elected': 'begins to serve as master',
  'leader.deposed': 'steps down',
  'leader.followed': 'follows the new epoch',
};

const STATUSES: Partial<Record<LogEvent, string>> = {
  'member.healthy': 'Healthy',
  'member.suspected': 'Suspected',
  'member.unhealthy': 'Unhealthy',
};

/** Whether the event or effect only concerns a periodic message, or the saving of the hard state. */
function isRoutinePart(part: Event | Effect): boolean {
  return 'message' in part ? isRoutine(part.message.type) : 'hardState' in part;
}

function describeEvent(event: Event): string | undefined {
  if (event.type === 'append') return `receives an append with w=${event.writeConcern}`;
  if (!('message' in event)) return EVENTS[event.type];
  const { message } = event;
  const sender = 'node' in message && message.type !== 'renew' ? ` from ${nodeLabel(message.node)}` : '';
  return `receives ${describeMessage(message)}${sender}`;
}

function describeEffect(effect: Effect): string | undefined {
  if ('message' in effect) return `sends ${describeMessage(effect.message)}`;
  if (effect.do === 'store') return `writes ${describeRecords(effect.records)}`;
  if (effect.do === 'publish') return `publishes ${describeRecords(effect.publish.records)}`;
  if (effect.do === 'serve') return `sends ${nodeLabel(effect.node)} what it lacks`;
  if (effect.do === 'answer') return describeAnswer(effect.answer);
  if (effect.do !== 'trace') return EFFECTS[effect.do];
  const status = STATUSES[effect.event];
  return status === undefined
    ? TRANSITIONS[effect.event]
    : `marks ${nodeLabel(String(effect.facts.peer))} as ${status}`;
}

function describeAnswer(answer: AppendAnswer): string {
  if (answer.outcome === 'acknowledged') return `acknowledges entry ${answer.seq} to its client`;
  return answer.outcome === 'unresolved' ? `reports entry ${answer.seq} as unconfirmed` : 'rejects the append';
}
