/** Erases one patient in each interval of the soak, and checks at the end that exactly those are gone. */
import type { RlogClient } from '#client/index';
import { filesWith } from '#tests/support/files-with';
import type { BenchCluster } from '../cluster';
import { libraryClient } from '../load/library';

const secretOf = (patient: number): string => `<secret ${patient}>`;
const keptOf = (patient: number): string => `<kept ${patient}>`;

export class Erasures {
  private readonly client: RlogClient;
  /** The number of stored patients. All but the newest are erased. */
  private patients = 0;

  constructor(private readonly cluster: BenchCluster) {
    this.client = libraryClient(cluster.dist, ...cluster.nodes.map(({ url }) => url));
  }

  get summary(): string {
    return `${this.patients - 1} erasures`;
  }

  /** Stores the next patient beside a neighbour with a similar name. */
  async store(): Promise<void> {
    const patient = ++this.patients;
    await this.client.append(secretOf(patient), { stream: `patient-${patient}.visits` });
    await this.client.append(keptOf(patient), { stream: `patient-${patient}-neighbour` });
  }

  /** Stores a patient, and erases the previous one. Resolves when every member has finished. */
  async eraseNext(): Promise<void> {
    const prefix = `patient-${this.patients}.`;
    await this.store();
    await this.client.erase({ prefix, notice: 'forgotten' });
  }

  /** Throws if a node's folder has an erased secret, or if the log lacks another patient's message. */
  async expectErased(): Promise<void> {
    const all = Array.from({ length: this.patients }, (_, at) => at + 1);
    const erased = all.slice(0, -1);
    for (const { id, dataDir } of this.cluster.nodes) {
      const [file] = filesWith(dataDir, ...erased.map(secretOf));
      if (file !== undefined) throw new Error(`${id} has an erased secret in ${file}`);
    }
    const messages = new Set<string>();
    for await (const { message } of this.client.read({ prefix: 'patient-' })) messages.add(message);
    const lost = [...all.map(keptOf), secretOf(this.patients)].find((message) => !messages.has(message));
    if (lost !== undefined) throw new Error(`the log has lost ${lost}, which no erasure has selected`);
  }
}
