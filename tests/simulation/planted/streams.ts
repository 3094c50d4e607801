/**
 * Planted bugs in units, streams, positions and the migration of an old log. Each names the rule that must
 * detect it.
 */
import { Conditions } from '#master/core/admission/conditions';
import type { Append, MasterEffect } from '#master/core/events';
import { ControlWriter } from '#master/core/leadership/control-writer';
import { Leadership } from '#master/core/leadership/leadership';
import { PendingIds } from '#master/core/leadership/pending-ids';
import type { NewEntry } from '#protocol/entry';
import { ReplicaLog } from '#protocol/log/replica-log';
import { StreamIndex } from '#protocol/stream-index';
import { StreamLookup } from '#protocol/stream-lookup';
import { replace } from '#simulator/planting';
import type { PlantedBug } from './planted-bug';

const { append } = Leadership.prototype;
const { check } = Conditions.prototype;
const { positionAt, dropUpTo } = StreamIndex.prototype;

function appendsAs(change: (event: Append) => Append) {
  return replace(Leadership.prototype, 'append', {
    value(event: Append, out: MasterEffect[], given: Parameters<typeof append>[2]) {
      append.call(this, change(event), out, given);
    },
  });
}

function checksAs(change: (entry: NewEntry) => NewEntry) {
  return replace(Conditions.prototype, 'check', {
    value(event: Append) {
      return check.call(this, { ...event, entries: event.entries.map(change) });
    },
  });
}

function forgetsDroppedPositions() {
  const bases = new WeakMap<StreamIndex, number>();
  const undo = [
    replace(StreamIndex.prototype, 'dropUpTo', {
      value(index: number) {
        bases.set(this, index);
        dropUpTo.call(this, index);
      },
    }),
    replace(StreamIndex.prototype, 'positionAt', {
      value(stream: string, index: number) {
        const isRetained = (this.streamAt(stream, index)?.index ?? 0) > (bases.get(this) ?? 0);
        return isRetained ? positionAt.call(this, stream, index) : null;
      },
    }),
  ];
  return () => {
    for (const restore of undo) restore();
  };
}

/** The leadership opens with its epoch record, and leaves the format record to a tick. */
function opensWithoutFormat() {
  const { writeOpening } = ControlWriter.prototype;
  const undo = [
    replace(ControlWriter.prototype, 'writeOpening', {
      value(members: readonly string[]) {
        if (this.openingIndex !== 0) return writeOpening.call(this, members);
        this.writeEpoch(members);
        return true;
      },
    }),
    replace(Leadership.prototype, 'opensAt', {
      value(index: number) {
        return this.controls.openingIndex > 0 && index >= this.controls.openingIndex;
      },
    }),
  ];
  return () => {
    for (const restore of undo) restore();
  };
}

const BUGS: readonly Omit<PlantedBug, 'seeds'>[] = [
  {
    name: 'a bulk append is stored as separate entries',
    rule: 'U1',
    plant: () => appendsAs((event) => ({ ...event, separate: true })),
  },
  {
    name: 'an ack inside a unit advances the commit',
    rule: 'U2',
    plant: () => replace(ReplicaLog.prototype, 'wholeIndexOf', { value: ({ index }: { index: number }) => index }),
  },
  {
    name: 'readers see an incomplete unit',
    rule: 'U2',
    plant: () =>
      replace(ReplicaLog.prototype, 'durableSeq', {
        get() {
          return this.outline.seqAt(this.durableIndex);
        },
      }),
  },
  {
    name: 'a new master keeps an incomplete unit',
    rule: 'U3',
    plant: () => replace(ReplicaLog.prototype, 'truncateIncompleteUnit', { value: () => undefined }),
  },
  {
    name: 'versions ignore entries that the store has not received',
    rule: 'V1',
    plant: () => replace(PendingIds.prototype, 'headOf', { value: () => null }),
  },
  {
    name: 'truncated entries stay in the stream index',
    rule: 'V1',
    plant: () => replace(StreamIndex.prototype, 'truncateAfter', { value: () => undefined }),
  },
  {
    name: 'a replaced consumer is not fenced',
    rule: 'V2',
    plant: () => checksAs((entry) => (entry.position === undefined ? entry : { ...entry, expectedVersion: undefined })),
  },
  {
    name: 'a stream read skips trimmed entries',
    rule: 'V3',
    plant: () => replace(StreamLookup.prototype, 'isTrimmedFrom', { value: () => false }),
  },
  { name: 'a position is dropped with its entry', rule: 'C1', plant: forgetsDroppedPositions },
  {
    name: 'output is stored without its position',
    rule: 'C1',
    plant: () =>
      appendsAs((event) => ({ ...event, entries: event.entries.map((entry) => ({ ...entry, position: undefined })) })),
  },
  { name: 'a master opens before the format record', rule: 'F1', oldLog: true, plant: opensWithoutFormat },
];

export const PLANTED_STREAM_BUGS: readonly PlantedBug[] = BUGS.map((bug) => ({ ...bug, seeds: 150, streams: true }));
