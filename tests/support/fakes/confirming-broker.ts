/** Stands in for `#master/broker/master-broker`: it grants the lock and confirms every publish. */
import type { MasterBrokerEvents } from '#master/broker/master-broker';

export class MasterBroker {
  readonly sizes = { limit: { knownBytes: Number.MAX_SAFE_INTEGER, isKnown: () => true } };
  readonly warnings = [];
  readonly standbys = { names: [] };

  constructor(
    _options: unknown,
    private readonly events: MasterBrokerEvents,
  ) {}

  start = () => this.events.up({ freshBroker: true });
  close = async () => undefined;
  status = () => ({ dropped: 0, malformed: 0 });
  publishEntries = async () => undefined;
  declareLog = async () => true;
  confirmLock = async () => true;
  ensureMember = async () => undefined;
  sendControl = () => undefined;
  sendTo = () => undefined;
  yieldLock = () => undefined;
}
