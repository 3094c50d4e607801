/** Defines an actor: a user of the shipped client or CLI who reaches the nodes through their links. */
import type { RlogClient } from '#client/client';
import type { SeededRandom } from '#simulator/seeded-random';
import type { Operation } from '../answers/call';
import type { Journal } from '../answers/journal';
import type { ChaosCluster } from '../chaos-cluster';
import type { Trimmer } from '../trimmer';
import type { SnapshotStore } from './snapshot-store';

export interface ActorParts {
  readonly actor: string;
  readonly cluster: ChaosCluster;
  readonly journal: Journal;
  readonly trimmer: Trimmer;
  readonly snapshots: SnapshotStore;
  /** Aborts when the faults have ended. */
  readonly healed: AbortSignal;
  readonly random: SeededRandom;
  /** The client of the actor, or of its service, for the whole run. */
  readonly client: RlogClient;
  /** A further client, which does not know the master yet. */
  readonly newClient: (urls?: readonly string[]) => RlogClient;
  /** The addresses of all links, in a new order at each call. */
  readonly urls: () => readonly string[];
}

export interface Actor {
  /** Every operation that its rounds record. */
  readonly operations: readonly Operation[];
  /** Longest pause before a round. */
  readonly restMsMax: number;
  /** No trim passes the seq that its rounds release under this name. */
  readonly hold?: string;
  /** Actors of one service share a client. */
  readonly service?: string;
  /** Its client bypasses the links. */
  readonly isDirect?: boolean;
  readonly round: (parts: ActorParts) => Promise<void>;
}
