/** Describes the acts of the user and of a scene, for the panel "Last steps". */
import { count, duration, list } from '#console/page/format';
import { capitalLabel, nodeLabel } from '#protocol/node-label';
import type { Act, ActOf } from '../cluster/acts';

/** Returns the act as a sentence, or null if its immediate effect gets a line of its own. */
export function describeAct(act: Act): string | null {
  if ('node' in act) return `${capitalLabel(act.node)} ${befalls(act)}.`;
  switch (act.do) {
    case 'append':
    case 'tamper':
      return null;
    case 'leave':
      return 'A client stops waiting.';
    case 'load':
      return act.perSecond === 0 ? 'The load ends.' : `A load of ${count(act.perSecond)} appends per second begins.`;
    case 'transfer':
      return `An operator chooses ${nodeLabel(act.to)} as the next master.`;
    case 'force':
      return 'An operator asks the master to force the log.';
    case 'stop broker':
      return act.losesData ? 'The broker is stopped, and loses its data.' : 'The broker is stopped.';
    case 'start broker':
      return 'The broker is started.';
    case 'block publishers':
      return act.isBlocked ? 'The broker blocks publishers.' : 'The broker no longer blocks publishers.';
    case 'forget lock':
      return 'The broker forgets who has the lock.';
    case 'heal':
      return 'All faults are healed.';
  }
}

const PREDICATES = {
  start: 'is started',
  stop: 'is stopped',
  kill: 'is killed',
  'lose power': 'loses power',
  freeze: 'is frozen',
  thaw: 'is thawed',
  cut: 'is cut off from the broker',
  join: 'can reach the broker again',
  blink: 'has its connection broken',
  'lose disk': 'is killed, and loses its disk',
  'damage disk': 'is killed, and a bit on its disk flips',
  'purge queue': 'loses the batches in its queue',
};

function befalls(act: Extract<Act, { readonly node: string }>): string {
  if (act.do === 'slow disk')
    return act.ms > 0 ? `gets a disk that is ${duration(act.ms)} slower` : 'gets its fast disk back';
  if (act.do === 'fill disk') return act.isFull ? 'runs out of disk space' : 'has disk space again';
  return act.do === 'faults' ? `gets the fault setting ${settingsOf(act)}` : PREDICATES[act.do];
}

function settingsOf({ change }: ActOf<'faults'>): string {
  return list(Object.entries(change).map(([name, value]) => `${name}=${value}`));
}
