/**
 * An operator who stores the entries of patients, and erases an earlier patient now and then, with the
 * shipped client. Each patient has a neighbour with a similar name, whose entries must stay.
 */
import { setTimeout as pause } from 'node:timers/promises';
import type { RlogClient } from '#client/client';
import type { EraseSelection } from '#client/erase';
import { Violation } from '#simulator/checks/violation';
import type { SeededRandom } from '#simulator/seeded-random';
import type { Journal } from './answers/journal';
import { RETRY_MS } from './answers/rules';
import type { ChaosCluster } from './chaos-cluster';
import type { Secret, Secrets } from './secrets';

const ACTOR = 'eraser';
const REST_MS_MAX = 4_000;
/** A patient is erased only while so many are stored, so that some are old or trimmed by then. */
const PATIENTS_MIN = 3;
/** The wait for the members during the faults. A member that is down finishes when it returns. */
const WAIT_MS = 1_000;
const FINISH_MS = 120_000;
/** The tries for a first erasure after the faults, if those have prevented all. */
const LATE_ROUNDS_MAX = 10;

interface Patient {
  readonly prefix: string;
  readonly entries: readonly (Secret & { readonly stream: string; readonly seq: number })[];
}

interface EraserParts {
  readonly cluster: ChaosCluster;
  readonly journal: Journal;
  readonly secrets: Secrets;
  readonly random: SeededRandom;
}

export class Eraser {
  /** The number of erasures that are known to be committed. */
  done = 0;
  running: Promise<unknown> = Promise.resolve();
  private readonly stopping = new AbortController();
  private readonly client: RlogClient;
  /** The patients that no request has selected yet. */
  private readonly patients: Patient[] = [];
  private patientCount = 0;

  constructor(private readonly parts: EraserParts) {
    const { product, links } = parts.cluster;
    this.client = new product.library.RlogClient({ urls: links.map(({ url }) => url), retryMs: RETRY_MS });
  }

  start(): void {
    this.running = this.live();
    this.running.catch(() => undefined);
  }

  async stop(): Promise<void> {
    this.stopping.abort();
    await this.running;
  }

  /** Waits until the master reports that every member has finished, and then searches all their folders. */
  async checkFolders(): Promise<void> {
    const { cluster, secrets } = this.parts;
    if (secrets.erasedCount === 0) throw new Violation('erasure', 'no entry was erased');
    const deadline = performance.now() + FINISH_MS;
    for (let turn = 0; ; turn += 1) {
      const { masters } = cluster.cast;
      const asked = { path: `/log/erase?timeoutMs=${WAIT_MS}`, withinMs: RETRY_MS };
      const answer = await cluster.ask(masters[turn % masters.length] as string, asked).catch(() => null);
      if (answer?.status === 200) break;
      if (performance.now() >= deadline) throw new Violation('erasure', `not finished in time: ${answer?.text}`);
      await pause(200);
    }
    for (const node of cluster.cast.nodes) secrets.checkGoneFrom(cluster.dataDirOf(node));
  }

  private async live(): Promise<void> {
    const { signal } = this.stopping;
    const { random, secrets } = this.parts;
    while (await pause(random.below(REST_MS_MAX), true, { signal }).catch(() => false)) await this.round();
    for (let late = 0; secrets.erasedCount === 0 && late < LATE_ROUNDS_MAX; late += 1) await this.round();
  }

  private async round(): Promise<void> {
    const { patients } = this;
    this.patientCount += 1;
    const prefix = `patient-${this.patientCount}.`;
    const streams = [`${prefix}visits`, `patient-${this.patientCount}-neighbour`, `${prefix}bills`];
    const stored = (await Promise.all(streams.map((stream) => this.append(stream)))).flat();
    const entries = stored.filter(({ stream }) => stream.startsWith(prefix));
    // An append with an unknown outcome may arrive after the erasure, so such a patient is never erased.
    if (entries.length === 2) patients.push({ prefix, entries });
    if (patients.length < PATIENTS_MIN) return;
    await this.erase(patients.splice(this.parts.random.below(patients.length), 1)[0] as Patient);
  }

  /** Resolves with the committed entry, or with nothing if the append has failed. */
  private async append(stream: string): Promise<Patient['entries']> {
    const { journal } = this.parts;
    const messages = journal.newMessages(ACTOR, 1);
    const [message = ''] = messages;
    const { placements = [] } = await journal.record({ actor: ACTOR, operation: 'append', messages }, async (told) => {
      const { seq, id, epoch } = await this.client.append(message, { stream, id: stream, w: 'majority' });
      told.placements = [{ message, seq, id, epoch, isCommitted: true }];
    });
    return placements.map(({ seq }) => ({ id: stream, message, stream, seq }));
  }

  private async erase({ prefix, entries }: Patient): Promise<void> {
    const { cluster, secrets, random } = this.parts;
    const selection = random.pick<EraseSelection>([
      { prefix },
      { stream: entries.map(({ stream }) => stream) },
      { list: entries },
    ]);
    secrets.recordSelected(entries);
    try {
      await this.client.erase({ ...selection, notice: false, timeoutMs: WAIT_MS });
    } catch (error) {
      if (!(error instanceof cluster.product.library.RlogError)) throw error;
      // After any other failure the entries may or may not become blank.
      if (error.stored !== true) return;
    }
    secrets.recordErased(entries);
    this.done += 1;
  }
}
