/** One row in the output of `rlog doctor`. */
export interface Finding {
  /** The subject of the check. */
  readonly check: 'nodes' | 'log' | 'state' | 'broker' | 'clock' | 'version' | 'disk' | 'grants' | 'certificate';
  /**
   * A `warning` means that the cluster works, but will fail soon or does not work as intended. A `fault`
   * makes the command fail.
   */
  readonly result: 'ok' | 'warning' | 'fault';
  /** The text that the operator reads. */
  readonly says: string;
}
