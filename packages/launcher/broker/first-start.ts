/**
 * Remembers that a broker's first start has not completed. RabbitMQ cannot boot from data that it was stopped
 * in the middle of creating, so the next start must delete that data.
 *
 * The mark is a file that is written only while the broker has no data at all, and is removed once the broker
 * serves AMQP. Data without a mark is never deleted, because it may hold queued appends.
 */
import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { nodeFileSystem } from '#storage/disk/io/file-system';
import { removeSmallFile } from '#storage/disk/io/small-file';

/** The place where one kind of broker keeps its data. One folder may serve several kinds in turn. */
export interface BrokerStorage {
  readonly kind: 'container' | 'private-node';
  hasData(): Promise<boolean>;
}

export class FirstStart {
  private readonly name: string;

  constructor(
    private readonly directory: string,
    private readonly storage: BrokerStorage,
  ) {
    this.name = `unfinished-${storage.kind}`;
  }

  /**
   * Sets the mark if the broker has no data. Resolves with whether it has the data of an unfinished start.
   */
  async begin(): Promise<boolean> {
    const mark = join(this.directory, this.name);
    if (await this.storage.hasData()) return existsSync(mark);
    await writeFile(mark, '');
    return false;
  }

  /** Removes the mark durably. If a power loss brought it back, the next start would delete good data. */
  complete(): Promise<void> {
    return removeSmallFile(nodeFileSystem, { directory: this.directory, name: this.name });
  }

  /**
   * Removes the mark if the failed start has created nothing, so that it cannot apply to data from elsewhere.
   */
  async fail(): Promise<void> {
    if (!(await this.storage.hasData())) await this.complete();
  }
}
