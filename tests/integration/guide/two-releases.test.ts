/**
 * "Change an event's shape" in docs/streams.md. Two releases of a ticket shop run side by side, each with its
 * schema from that page and with the guards of docs/guide.md.
 */
import { mkdirSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { RlogClient } from 'replicated-log';
import { all } from '#tests/support/client/target';
import { eventually } from '#tests/support/eventually';
import { onCluster, type RealCluster } from '#tests/support/real/cluster';
import { RealProcess, RUN_DIR } from '#tests/support/real/process';
import { listingOf } from './listing';
import { bundleMain } from './service';

/** With arguments, it appends them. Otherwise it runs a consumer, and a projection into the file MODEL. */
const mainOf = (cents: string): string => `
  import { readFileSync, renameSync, writeFileSync } from 'node:fs';
  import { RlogClient } from 'replicated-log';
  import { guards } from './guards.ts';
  import { Reserved } from './tickets.js';

  const { RLOG_URL, MODEL } = process.env;
  const events = new RlogClient({ urls: [RLOG_URL] }).events({ reserved: Reserved });
  const values = process.argv.slice(2).map((text) => JSON.parse(text));
  for (const value of values) await events.append(value, { stream: 'show', type: 'reserved' });
  if (values.length === 0) {
    const centsIn = (entries) => entries.map(({ value }) => ${cents});
    let model = JSON.parse(readFileSync(MODEL, 'utf8'));
    const workers = [
      events.subscribe({ ...guards, stream: 'show', after: model.token }, (entries, { token }) => {
        model = { token, cents: [...model.cents, ...centsIn(entries)] };
        writeFileSync(MODEL + '.new', JSON.stringify(model));
        renameSync(MODEL + '.new', MODEL);
      }),
      events.consume('printer', { ...guards, stream: 'show', standby: true }, (entries) =>
        centsIn(entries).map((cents) => ({ stream: 'printed', message: String(cents) })),
      ),
    ];
    process.once('SIGTERM', () => workers.forEach((worker) => worker.stop()));
    console.log('started');
    // Each worker runs until it ends by itself, so that both must meet an invalid event.
    for (const { reason } of await Promise.allSettled(workers.map(({ done }) => done)))
      if (reason) console.log('stopped:', reason.reason, reason.seq);
  }`;

const folders = new Map<number, string>();

beforeAll(async () => {
  for (const [release, cents] of [
    [1, 'Math.round(value.price * 100)'],
    [2, 'value.cents'],
  ] as const) {
    const folder = mkdtempSync(join(RUN_DIR, 'tickets-'));
    mkdirSync(join(folder, 'src'));
    writeFileSync(join(folder, 'src/tickets.ts'), listingOf('docs/streams.md', `tickets.ts, release ${release}`));
    writeFileSync(join(folder, 'src/guards.ts'), listingOf('docs/guide.md', 'src/guards.ts'));
    writeFileSync(join(folder, 'src/main.ts'), mainOf(cents));
    await bundleMain(folder);
    folders.set(release, folder);
  }
});

class Shop {
  readonly log: RlogClient;

  constructor(private readonly cluster: RealCluster) {
    this.log = new RlogClient({ urls: [cluster.master.url] });
  }

  /** Returns the file of an empty read model. */
  newModel(): string {
    const file = join(mkdtempSync(join(RUN_DIR, 'model-')), 'model.json');
    writeFileSync(file, '{"token":null,"cents":[]}');
    return file;
  }

  async deploy(release: number, MODEL: string): Promise<RealProcess> {
    const instance = this.start(release, [], MODEL);
    await eventually(`release ${release} has started`, () => expect(instance.said.stdout).toContain('started'));
    return instance;
  }

  async reserve(release: number, ...fields: object[]): Promise<void> {
    const values = fields.map((each) => JSON.stringify({ seat: 'A1', ...each }));
    expect(await this.start(release, values).exited).toEqual({ code: 0, signal: null });
  }

  /** Waits until the consumer's output and each of the read models have exactly these amounts. */
  untilHandled(cents: number[], ...models: string[]): Promise<void> {
    return eventually(`${cents.length} reservations are handled`, async () => {
      for (const model of models) expect(modelIn(model).cents).toEqual(cents);
      expect((await all(this.log.read({ stream: 'printed' }))).map(({ message }) => Number(message))).toEqual(cents);
    });
  }

  private start(release: number, args: string[], MODEL?: string): RealProcess {
    const env = { RLOG_URL: this.cluster.master.url, MODEL };
    const program = { name: `release-${release}`, dist: folders.get(release), script: 'main.mjs', args, env };
    const started = RealProcess.start(program);
    this.cluster.processes.push(started);
    return started;
  }
}

const modelIn = (file: string) => JSON.parse(readFileSync(file, 'utf8'));

const SIX = [100, 200, 300, 400, 500, 600];

/** Plays a deployment that begins while release 1 is active, and has handled one reservation. */
const afterRelease1 = (play) =>
  onCluster({ secondaries: [] }, async (cluster) => {
    await cluster.start();
    const shop = new Shop(cluster);
    const [oldModel, newModel] = [shop.newModel(), shop.newModel()];
    const old = await shop.deploy(1, oldModel);
    await shop.reserve(1, { price: 19.99 });
    await shop.untilHandled([1999], oldModel);
    await play({ shop, old, oldModel, newModel });
  });

test(
  'if release 2 writes too early, release 1 stops at the first such event, and release 2 handles all six',
  afterRelease1(async ({ shop, old, oldModel, newModel }) => {
    await shop.deploy(2, newModel);
    await shop.reserve(2, ...SIX.map((cents) => ({ cents })));
    await old.exited;
    const [{ seq }] = await all(shop.log.read({ stream: 'show', fromVersion: 2, limit: 1 }));
    expect(old.said.stdout).toBe(`started\n${`stopped: schema ${seq}\n`.repeat(2)}`);
    expect(Number.parseInt(modelIn(oldModel).token, 10)).toBeLessThan(seq);

    // The standby continues from the position of release 1, and this instance from its token.
    await shop.deploy(2, oldModel);
    await shop.untilHandled([1999, ...SIX], oldModel, newModel);
  }),
);

test(
  'if the readers are deployed first, nothing stops',
  afterRelease1(async ({ shop, old, oldModel, newModel }) => {
    const next = await shop.deploy(2, newModel);
    await shop.reserve(2, { price: 2.5 });
    await shop.untilHandled([1999, 250], oldModel, newModel);
    expect(await old.end('SIGTERM')).toEqual({ code: 0, signal: null });

    await shop.reserve(2, ...SIX.map((cents) => ({ cents })));
    await shop.untilHandled([1999, 250, ...SIX], newModel);
    expect(await next.end('SIGTERM')).toEqual({ code: 0, signal: null });
    expect([old.said, next.said]).toEqual(Array(2).fill({ stdout: 'started\n', stderr: '' }));
  }),
);
