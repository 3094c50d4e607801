/** Appends the control records of a leader: its epoch, configurations, trims and the log's format. */
import type { ReplicaLog } from '#protocol/log/replica-log';
import { withNodes } from '#protocol/nodes';
import { type Control, controlRecord, type LogFormat, type MembersControl, type Voter } from '#protocol/record';
import type { EpochId } from '#protocol/wire/messages';

/** The facts that the first records of a leadership store. */
export interface Opening {
  /** An operator has given up the lost majority: this node is the only voter at first. */
  readonly forced: boolean;
  /** Of a forced log: as in its record. Left out: none. */
  readonly lost?: readonly string[];
  /** Of a forced log that was restored from a backup: as in its record. Null or left out: it was not. */
  readonly restoredAt?: string | null;
  /** Another node may lead this log later, so configurations name all nodes. Left out: none may. */
  readonly namesNodes?: boolean;
  /** Format of the log if this leadership bootstraps it. Left out: 2. */
  readonly format?: LogFormat;
}

export class ControlWriter {
  /** Index of the epoch record; 0 until it is in the log. */
  openingIndex = 0;
  /**
   * Index of the configuration with which this leadership bootstraps a log or begins a branch; 0: it
   * continues with the configuration in the log.
   */
  firstConfigurationIndex = 0;

  /** @param onWritten gets the index of each record */
  constructor(
    private readonly log: ReplicaLog,
    private readonly start: Opening & { readonly id: EpochId; readonly self: Voter },
    private readonly onWritten: (index: number) => void,
  ) {}

  /** @returns false when the log has the first records of the leadership already */
  writeOpening(members: readonly string[]): boolean {
    if (this.openingIndex !== 0 && this.openingIndex <= this.log.outline.lastIndex) return false;
    const former = this.log.outline.newestConfiguration().members;
    const { node, store } = this.start.self;
    const { forced, lost = [], restoredAt = null } = this.start;
    const opening = { control: 'epoch', reign: this.start.id.reign, node, store } as const;
    const facts = { ...(lost.length > 0 && { lost }), ...(restoredAt !== null && { restoredAt }) };
    const mark = { forced: true, ...facts } as const;
    this.openingIndex = this.write(forced && former !== null ? { ...opening, ...mark } : opening);
    const voters = [this.start.self];
    // Before the configuration: a write that is torn in between leaves no log, and is repeated.
    if (former === null && this.start.format === 3) this.writeFormat();
    if (former === null)
      this.firstConfigurationIndex = this.writeConfiguration({ control: 'members', voters, members });
    else if (forced)
      this.firstConfigurationIndex = this.writeConfiguration({ ...former, voters, members, forced: true });
    return true;
  }

  /** Names all nodes where any of them may lead; once a log has done so, it goes on. */
  writeConfiguration(configuration: MembersControl): number {
    const former = this.log.outline.newestConfiguration().members;
    const isNamed = this.start.namesNodes === true || former?.nodes !== undefined;
    return this.write(isNamed ? withNodes(configuration, this.start.self.node) : configuration);
  }

  writeFormat(): void {
    if (this.log.outline.formatIndex === null) this.write({ control: 'format', format: 3 });
  }

  write(control: Control): number {
    const { lastIndex, lastSeq } = this.log.outline;
    const record = controlRecord({ index: lastIndex + 1, epoch: this.start.id.epoch, seq: lastSeq }, control);
    this.log.append(record);
    this.onWritten(record.index);
    return record.index;
  }
}
