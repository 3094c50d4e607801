/**
 * Words the `trouble` of a node's report for a missing broker connection. The console recognizes that
 * sentence in order to mark the broker, so it must stay the same across releases.
 */
const NO_CONNECTION = 'No connection to the broker: ';

/** @param reason the reason why the node has no lasting session with the broker */
export function brokerTrouble(reason: string): string {
  return `${NO_CONNECTION}${reason}`;
}

export function isBrokerTrouble(trouble: string | null): boolean {
  return trouble?.startsWith(NO_CONNECTION) === true;
}
