/** Planted bugs in the rules of erasures, both in the cores and in the model of the store. */

import { ErasureReports } from '#master/core/members/erasure-reports';
import { Erasing } from '#master/core/phases/erasing';
import { ErasureSelection, erasedEntry } from '#protocol/erasure';
import { ReplicaLog } from '#protocol/log/replica-log';
import { entryOf, entryRecord, type LogRecord } from '#protocol/record';
import { crc32 } from '#simulator/model/crc32';
import { DiskModel } from '#simulator/model/disk';
import { DiskErasure } from '#simulator/model/disk-erasure';
import { isBlank } from '#simulator/model/records';
import { replace } from '#simulator/planting';
import type { PlantedBug } from './planted-bug';

const { names, blankOf } = ErasureSelection.prototype;
const { erase } = Erasing.prototype;
const { recordHeard } = ErasureReports.prototype;
const { recordLost } = DiskErasure.prototype;

const BUGS: readonly PlantedBug[] = [
  {
    name: 'checksums are compared before the newest erase record',
    seeds: 300,
    rule: 'S1',
    plant: () =>
      replace(ReplicaLog.prototype, 'checksumAt', {
        value(index: number) {
          return Reflect.get(this, 'trail').at(index);
        },
      }),
  },
  {
    name: 'the checksum continues across an erase record',
    seeds: 20,
    rule: 'S1',
    plant: () =>
      replace(DiskModel.prototype, 'checksumOf', {
        value({ index, bytes }: LogRecord) {
          return crc32(bytes, this.checksumAt(index - 1));
        },
      }),
  },
  {
    name: 'an erasure is finished without the members',
    seeds: 20,
    rule: 'E2',
    plant: () =>
      replace(ErasureReports.prototype, 'reportOf', { value: () => ({ finishedIndex: Number.POSITIVE_INFINITY }) }),
  },
  {
    name: 'the report of an erasure outlives its store',
    seeds: 300,
    schedule: 'wipe after ack',
    rule: 'E2',
    plant: () =>
      replace(ErasureReports.prototype, 'recordHeard', {
        value(...[now, message, isLate]: Parameters<typeof recordHeard>) {
          const known = this.reportOf(message.node, message)?.finishedIndex ?? 0;
          const isLower = message.type !== 'heartbeat' || (message.erasure?.finishedIndex ?? 0) < known;
          if (known === 0 || !isLower) recordHeard.call(this, now, message, isLate);
        },
      }),
  },
  {
    name: 'a store that loses its log keeps its erasures finished',
    seeds: 300,
    rule: 'E2',
    plant: () =>
      replace(DiskErasure.prototype, 'recordLost', {
        value(index: number) {
          const { finishedIndex } = this;
          recordLost.call(this, index);
          this.finishedIndex = finishedIndex;
        },
      }),
  },
  {
    name: 'a snapshot is served during an erasure',
    seeds: 300,
    rule: 'E2',
    plant: () => replace(DiskErasure.prototype, 'givesSnapshots', { get: () => true }),
  },
  {
    name: 'an erase record is applied before its commit',
    seeds: 20,
    rule: 'E1',
    plant: () =>
      replace(DiskErasure.prototype, 'dueIndex', {
        get() {
          return Reflect.get(this, 'indexes').at(-1) ?? 0;
        },
      }),
  },
  {
    name: 'an erasure reaches beyond the commit',
    seeds: 50,
    rule: 'E1',
    plant: () =>
      replace(Erasing.prototype, 'erase', {
        value(...[event, step]: Parameters<typeof erase>) {
          const { log } = Reflect.get(this, 'state');
          Object.defineProperty(log, 'commitSeq', { value: log.outline.lastSeq, configurable: true });
          erase.call(this, event, step);
          Reflect.deleteProperty(log, 'commitSeq');
        },
      }),
  },
  {
    name: 'an erasure takes one entry more',
    seeds: 20,
    rule: 'E1',
    plant: () =>
      replace(ErasureSelection.prototype, 'names', {
        value(entry: Parameters<typeof names>[0]) {
          return names.call(this, entry) || names.call(this, { ...entry, seq: entry.seq - 1 });
        },
      }),
  },
  {
    name: "an erasure takes a consumer's position",
    seeds: 20,
    rule: 'E1',
    plant: () =>
      replace(ErasureSelection.prototype, 'blankOf', {
        value(record: LogRecord) {
          if (record.position === undefined) return blankOf.call(this, record);
          const entry = entryOf(record.bytes);
          return entryRecord(record.index, { ...erasedEntry(entry), position: record.position });
        },
      }),
  },
  {
    name: 'a blank loses its id',
    seeds: 20,
    rule: 'E1',
    plant: () =>
      replace(ErasureSelection.prototype, 'blankOf', {
        value(record: LogRecord) {
          const blank = blankOf.call(this, record);
          return blank && entryRecord(blank.index, { ...entryOf(blank.bytes), id: 'erased' });
        },
      }),
  },
  {
    name: 'a repair accepts no blank for an original',
    seeds: 100,
    schedule: 'bit rot',
    plant: () =>
      replace(DiskErasure.prototype, 'fillingOf', {
        value: (own: LogRecord, copy: LogRecord) => (isBlank(copy) && !isBlank(own) ? null : own),
      }),
  },
  {
    name: 'a repair brings an erased entry back',
    seeds: 100,
    schedule: 'bit rot',
    rule: 'E1',
    plant: () => {
      const { fillingOf } = DiskErasure.prototype;
      return replace(DiskErasure.prototype, 'fillingOf', {
        value(own: LogRecord, copy: LogRecord) {
          return isBlank(own) && !isBlank(copy) ? copy : fillingOf.call(this, own, copy);
        },
      });
    },
  },
];

export const PLANTED_ERASURE_BUGS: readonly PlantedBug[] = BUGS.map((bug) => ({
  ...bug,
  streams: true,
  erasures: true,
}));
