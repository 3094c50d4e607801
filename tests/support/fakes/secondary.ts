/** A secondary that is as a test says. */
import type { SecondaryReport } from '#node/state/report';
import { type FaultChange, type FaultSettings, NO_FAULTS } from '#secondary/faults/settings';
import type { SecondaryHealth } from '#secondary/health-schema';
import type { SecondaryPort } from '#secondary/http/ports';
import { FakeBackups } from './backups';
import { FakeLogReader } from './log-reader';

export class FakeSecondary implements SecondaryPort {
  readonly node = 'secondary-1';
  readonly reader = new FakeLogReader();
  readonly backups = new FakeBackups();
  ready = true;
  log: string | null = 'aaaaaaaaaaaaaaaa';
  master: string | null = null;
  settings: FaultSettings = NO_FAULTS;

  health(): SecondaryHealth {
    const { head, epoch } = this.reader.position();
    return {
      node: this.node,
      role: 'secondary',
      version: '0.0.0',
      status: 'ok',
      log: this.log,
      format: 3,
      epoch,
      first: 1,
      applied: head,
      head,
      lag: 0,
      buffered: 0,
      broker: { connected: true, blocked: false, consuming: true },
      counters: { duplicates: 0, gaps: 0, fetches: 0, staleEpoch: 0, redelivered: 0, dropped: 0, malformed: 0 },
    };
  }

  report(): SecondaryReport {
    const { head, commit, epoch } = this.reader.position();
    return {
      atMs: 0,
      role: 'secondary',
      httpUrl: 'http://127.0.0.1:8001',
      status: 'ok',
      log: this.log,
      epoch,
      first: 1,
      applied: head,
      commit,
      leader: this.master === null ? null : { node: 'master', httpUrl: this.master },
      nodes: ['master', 'secondary-1'],
      cut: null,
      trouble: null,
      setup: { version: '0.0.0', format: 3, logName: 'rlog', promotable: false, management: null },
      storage: { logBytes: 0, disk: null },
      buffered: [],
      isCatchingUp: false,
      duplicates: 0,
      differsAt: null,
      faults: this.settings,
    };
  }

  readiness() {
    return this.ready ? ({ ready: true } as const) : ({ ready: false, reason: '3 entries are missing' } as const);
  }

  leader() {
    return this.master === null ? null : { node: 'master', httpUrl: this.master, answersReads: this.onRead !== null };
  }

  /** How a linearizable read ends; null: the master is of 0.10.0. */
  onRead: SecondaryPort['confirmRead'] | null = null;

  async confirmRead(timeoutMs: number) {
    return this.onRead?.(timeoutMs) ?? ({ outcome: 'unsupported' } as const);
  }

  masterUrl(): string | null {
    return this.master;
  }

  faults(): FaultSettings {
    return this.settings;
  }

  setFaults(change: FaultChange): void {
    this.settings = Object.assign({ ...this.settings }, change);
  }
}
