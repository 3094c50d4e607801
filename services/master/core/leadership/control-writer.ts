/**
 * Appends the control records of a leader: its epoch, configurations, trims, erasures and the log's format.
 */
import type { ReplicaLog } from '#protocol/log/replica-log';
import { withNodes } from '#protocol/nodes';
import { type Control, controlRecord, type MembersControl, type Voter } from '#protocol/record';
import type { EpochId } from '#protocol/wire/messages';

/**
 * The facts from which a leadership writes its *opening*: the epoch record, a first configuration if it
 * bootstraps or forces the log, and the format record if the log lacks it.
 */
export interface Opening {
  /** An operator has forced this leadership without a majority. This node is the only voter at first. */
  readonly forced: boolean;
  /** For a force, the reigns of earlier branches of which no reachable node has a record, oldest first. */
  readonly lost?: readonly string[];
  /** For a force, the time (ISO 8601) at which the log was restored from a backup, if it was restored. */
  readonly restoredAt?: string | null;
  /**
   * If true, configurations name the master as well as its members (`nodes`), because another node may lead
   * this log later.
   */
  readonly namesNodes?: boolean;
}

export class ControlWriter {
  /** The index of the epoch record, or 0 until that record is appended. */
  openingIndex = 0;
  /**
   * The index of the configuration with which this leadership bootstraps a log or begins a branch. It is 0 if
   * the leadership continues with the configuration that is already in the log.
   */
  firstConfigurationIndex = 0;

  /** @param onWritten is called with the index of each appended record */
  constructor(
    private readonly log: ReplicaLog,
    private readonly start: Opening & { readonly id: EpochId; readonly self: Voter },
    private readonly onWritten: (index: number) => void,
  ) {}

  /**
   * Appends those first records of the leadership that the log lacks, at the start or after a failed write.
   * Returns false if the log has them all.
   */
  writeOpening(members: readonly string[]): boolean {
    const { lastIndex } = this.log.outline;
    if (this.openingIndex === 0 || this.openingIndex > lastIndex) this.writeEpoch(members);
    // This record is the whole migration of a log of format 2. It takes an index but no seq.
    this.writeFormat();
    return this.log.outline.lastIndex > lastIndex;
  }

  private writeEpoch(members: readonly string[]): void {
    const previous = this.log.outline.newestConfiguration().members;
    const isBootstrap = previous === null;
    const { node, store } = this.start.self;
    const { forced, lost = [], restoredAt = null } = this.start;
    const epochRecord = { control: 'epoch', reign: this.start.id.reign, node, store } as const;
    const branchOrigin = { ...(lost.length > 0 && { lost }), ...(restoredAt !== null && { restoredAt }) };
    // The epoch record has the mark too, so a force begins a branch even if its write is torn after that
    // record.
    const forceMark = { forced: true, ...branchOrigin } as const;
    this.openingIndex = this.write(forced && !isBootstrap ? { ...epochRecord, ...forceMark } : epochRecord);
    const voters = [this.start.self];
    // The format record precedes the configuration. A write that is torn between the two leaves no
    // configuration, so the bootstrap is repeated.
    if (isBootstrap) this.writeFormat();
    if (isBootstrap) this.firstConfigurationIndex = this.writeConfiguration({ control: 'members', voters, members });
    else if (forced)
      this.firstConfigurationIndex = this.writeConfiguration({ ...previous, voters, members, forced: true });
  }

  /**
   * Appends a configuration and returns its index. The configuration names all nodes if any of them may lead,
   * or if the previous configuration named them.
   */
  writeConfiguration(configuration: MembersControl): number {
    const previous = this.log.outline.newestConfiguration().members;
    const namesAllNodes = this.start.namesNodes === true || previous?.nodes !== undefined;
    return this.write(namesAllNodes ? withNodes(configuration, this.start.self.node) : configuration);
  }

  /** Appends the format record, unless the log already has it. */
  private writeFormat(): void {
    if (this.log.outline.formatIndex === null) this.write({ control: 'format', format: 3 });
  }

  /** Appends a control record and returns its index. */
  write(control: Control): number {
    const { lastIndex, lastSeq } = this.log.outline;
    const record = controlRecord({ index: lastIndex + 1, epoch: this.start.id.epoch, seq: lastSeq }, control);
    this.log.append(record);
    this.onWritten(record.index);
    return record.index;
  }
}
