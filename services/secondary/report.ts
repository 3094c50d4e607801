/**
 * Builds a secondary's own part of `GET /state`, which the console shows. The report is built on demand,
 * about ten times a second while a console is open.
 */
import { brokerTrouble } from '#node/state/broker-trouble';
import type { SecondaryReport } from '#node/state/report';
import { StableWallClock } from '#node/state/stable-wall-clock';
import type { SecondaryView } from './core/view';
import type { FaultSettings } from './faults/settings';
import type { SecondaryHealth } from './health-schema';

interface ReporterParts {
  readonly view: SecondaryView;
  /** Returns the URL of this node's HTTP server. */
  readonly httpUrl: () => string;
  readonly health: () => SecondaryHealth;
  /** Returns the injected faults, or null if they cannot be changed over HTTP. */
  readonly faults: () => FaultSettings | null;
}

export class SecondaryReporter {
  private readonly clock = new StableWallClock();

  constructor(private readonly parts: ReporterParts) {}

  read(): Omit<SecondaryReport, 'setup' | 'storage'> {
    const { view, httpUrl, faults } = this.parts;
    const now = this.clock.now();
    const health = this.parts.health();
    return {
      atMs: this.clock.timeOf(now),
      role: 'secondary',
      httpUrl: httpUrl(),
      // The report has no status for a full or damaged disk. A full disk is named in `trouble`.
      status: health.status === 'full' || health.status === 'degraded' ? 'ok' : health.status,
      log: health.log,
      epoch: health.epoch,
      first: health.first,
      applied: health.applied,
      commit: view.commit,
      leader: view.leaderAt(now),
      nodes: nodesOf(view),
      cut: view.lastTruncation,
      trouble: troubleOf(health),
      ...fixedMastersOf(view),
      buffered: view.bufferedRanges,
      isCatchingUp: health.catchUp !== undefined,
      duplicates: view.duplicateEntries,
      differsAt: health.differsAt ?? null,
      faults: faults(),
    };
  }
}

/**
 * Returns the nodes of the newest configuration. If any node may lead, the field `nodes` lists them all. With
 * fixed roles that field is absent and `members` lacks the master, so the voters are added.
 */
function nodesOf({ outline }: SecondaryView): readonly string[] {
  const { members: configuration } = outline.newestConfiguration();
  if (configuration === null) return [];
  return [
    ...new Set([...(configuration.nodes ?? configuration.members), ...configuration.voters.map(({ node }) => node)]),
  ];
}

/** Names the master of a log with fixed roles, so that the console knows its role even while it is down. */
function fixedMastersOf({ outline }: SecondaryView): Pick<SecondaryReport, 'fixedMasters'> {
  const { members: configuration } = outline.newestConfiguration();
  if (configuration === null || configuration.nodes !== undefined) return {};
  const voters = configuration.voters.map(({ node }) => node);
  return { fixedMasters: voters.filter((node) => !configuration.members.includes(node)) };
}

function troubleOf({ broker, foreign, storage, warning }: SecondaryHealth): string | null {
  if (broker.trouble !== undefined) return brokerTrouble(broker.trouble);
  if (foreign !== undefined) return `${foreign.master} leads another log (${foreign.log ?? 'unknown'}).`;
  if (storage !== undefined) return 'Free disk space is below DISK_FREE_MIN: entries wait in the queue.';
  return warning ?? null;
}
