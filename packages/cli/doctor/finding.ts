/** What `rlog doctor` says of one thing that it has looked at. */
export interface Finding {
  /** What was looked at, in one word. */
  readonly check: 'nodes' | 'log' | 'state' | 'broker' | 'clock' | 'version' | 'disk' | 'grants' | 'certificate';
  /** `warning`: it works, and will not for long, or not as it is meant to. */
  readonly result: 'ok' | 'warning' | 'fault';
  /** A sentence for a person. */
  readonly says: string;
}
