/**
 * Names the types whose values are written as JSON by code that written-json.ts cannot read, such as an
 * encoder that joins buffers. Each key is the label of the type's lines in released.txt.
 */
import type { SavedConsumer } from '#storage/consumer-names';
import type { LogBase } from '#storage/disk/format/base';

export interface WrittenTypes {
  /** A snapshot and `base.spare.json` hold the same JSON. */
  readonly 'file base.json': LogBase;
  readonly 'file consumers.json': readonly SavedConsumer[];
}
