/**
 * `npm run chaos`: a master, a standby, four secondaries (`--equal`: three or five nodes of which any may
 * lead) and a RabbitMQ of their own (`--brokers 3`: a cluster of them) on this machine, hurt for M minutes
 * while the shipped client and CLI use them over unreliable links; then healed, and judged by the same
 * checkers as the simulation; at last a majority of the voters is lost, and an operator forces a new
 * configuration. Every answer that a caller got is compared with the final log (answers/).
 */
import { existsSync, mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { defineProgram, flag, option, type ValuesOf } from '#process/cli/program';
import { runProgram, terminate } from '#process/cli/run-program';
import { positiveField, textField, wholeNumberField, wordField } from '#process/setting-fields';
import type { Entry } from '#protocol/entry';
import { QUEUE_TYPES } from '#protocol/topology';
import { History } from '#simulator/checks/history';
import { Violation } from '#simulator/checks/violation';
import { SeededRandom } from '#simulator/seeded-random';
import { build } from '#tools/build';
import { Actors } from './actors/actors';
import { checkAnswers, type Finding } from './answers/check';
import { Journal } from './answers/journal';
import { countUpdates, failuresOf } from './answers/summary';
import { startBrokers } from './brokers';
import { FIXED_ROLES, promotableNodes } from './cast';
import { ChaosClients } from './chaos-clients';
import { ChaosCluster } from './chaos-cluster';
import { Eraser } from './eraser';
import { LAST_ACT } from './faults/fault';
import { LastAct } from './faults/last-act';
import { ChaosNemesis } from './faults/nemesis';
import { Observer } from './observer';
import { pageOf } from './page';
import { Product } from './product';
import { type ChaosRun, describe, summarize } from './report';
import { Secrets } from './secrets';
import { TailReaders } from './tail-readers';
import { Trimmer } from './trimmer';
import { ChaosView } from './view';

const CONVERGENCE_MS = 120_000;
const READ_MS = 30_000;
/** Nodes of which a majority can be lost, and two be left. */
const FORCED_MIN = 5;
const EXIT_INTERRUPTED = 130;
const BROKERS = ['1', '3'] as const;

const PROGRAM = defineProgram({
  does: 'Starts a cluster and a RabbitMQ of its own, hurts them for minutes while clients append, heals them, and judges the logs and every answer.',
  synopsis: ['npm run chaos -- [options]'],
  options: {
    '--minutes': option('M', 'how long it is hurt (2)', positiveField(2)),
    '--seed': option(
      'N',
      'what the faults are drawn from (drawn itself)',
      wholeNumberField({ min: 0, max: Number.MAX_SAFE_INTEGER, fallback: Date.now() % 1_000_000 }),
    ),
    '--updates': option(
      'N',
      'continue for up to twice the minutes until N updates are stored, or fail (0)',
      wholeNumberField({ min: 0, max: Number.MAX_SAFE_INTEGER, fallback: 0 }),
    ),
    '--queues': option(
      'TYPE',
      `of the members' queues: ${QUEUE_TYPES.join(' or ')} (drawn by the seed; quorum with three brokers)`,
      wordField(QUEUE_TYPES, null),
    ),
    '--equal': flag('three or five nodes, drawn by the seed, of which any may lead'),
    '--brokers': option('N', '3: a RabbitMQ cluster, hurt one broker at a time (1)', wordField(BROKERS, '1')),
    '--out': option('DIR', 'where chaos-N.json and chaos-N.html go (chaos-reports)', textField('chaos-reports')),
    '--dist': option('DIR', 'take nodes, client and CLI from the dist/ of another build', textField(null)),
    '--no-build': flag('run what is in dist/ as it is'),
  },
  notes: 'Exit codes: 0 nothing was broken; 1 something was, or it could not be run; 2 wrong use.',
});

async function main(values: ValuesOf<typeof PROGRAM>): Promise<number> {
  const { '--minutes': minutes, '--seed': seed } = values;
  const brokerCount = Number(values['--brokers']);
  const drawnType = QUEUE_TYPES[seed % QUEUE_TYPES.length] ?? 'classic';
  // A classic queue is at one broker of a cluster, and is down with it.
  const queueType = values['--queues'] ?? (brokerCount > 1 ? 'quorum' : drawnType);
  const out = resolve(values['--out'] ?? '');
  if (values['--dist'] === null && !values['--no-build'] && !(await build())) return 1;
  const dist = resolve(values['--dist'] ?? join(__dirname, '../../dist'));
  if (!existsSync(join(dist, 'services/master/main.js'))) {
    process.stderr.write(`${dist} is not a build: it has no services/master/main.js\n`);
    return 1;
  }
  const product = new Product(dist);
  const cast = values['--equal'] ? promotableNodes(seed % 2 === 0 ? 3 : 5) : FIXED_ROLES;
  say(
    `chaos for ${minutes} minutes, seed ${seed}, ${queueType} queues, ${cast.nodes.length} nodes, brokers: ${brokerCount}`,
  );
  const brokers = await startBrokers(brokerCount, say);
  const stopBrokers = () => Promise.all(brokers.map((broker) => broker.stop()));
  try {
    const dir = mkdtempSync(join(tmpdir(), 'rlog-chaos-'));
    const cluster = await ChaosCluster.open(brokers, { dir, seed, queueType, cast, product });
    endOnSignal(async () => {
      await cluster.close();
      await stopBrokers();
    });
    try {
      const run = await new Chaos(cluster, seed, values['--updates']).run(minutes * 60_000);
      write(run, out);
      if (run.violation !== null || run.deaths.length > 0) keepLogs(cluster, out, seed);
      return run.violation === null ? 0 : 1;
    } finally {
      await cluster.close();
    }
  } finally {
    await stopBrokers();
  }
}

/** Stops what was started, then ends, however often it is asked to. */
function endOnSignal(stop: () => Promise<void>): void {
  let isStopping = false;
  const end = () => {
    if (isStopping) return;
    isStopping = true;
    void stop().finally(() => process.exit(EXIT_INTERRUPTED));
  };
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, end);
}

class Chaos {
  private readonly startedAt = performance.now();
  private readonly history = new History();
  private readonly secrets = new Secrets();
  private readonly observer: Observer;
  private readonly clients: ChaosClients;
  private readonly nemesis: ChaosNemesis;
  private readonly lastAct: LastAct;
  private readonly readers: TailReaders;
  private readonly trimmer: Trimmer;
  private readonly eraser: Eraser;
  private readonly journal: Journal;
  private readonly actors: Actors;
  private findings: readonly Finding[] = [];
  private log: readonly Entry[] = [];
  private isBroken = false;

  constructor(
    private readonly cluster: ChaosCluster,
    private readonly seed: number,
    private readonly updatesMin: number,
  ) {
    const random = new SeededRandom(seed);
    const clock = () => this.elapsedMs;
    const { history, secrets } = this;
    this.observer = new Observer(cluster, clock, secrets);
    this.clients = new ChaosClients(cluster, history, random.split('clients'), clock);
    const view = new ChaosView({ cluster, observer: this.observer });
    const parts = { cluster, observer: this.observer, random: random.split('nemesis'), clock, say };
    this.nemesis = new ChaosNemesis(parts, view);
    this.lastAct = new LastAct({ ...parts, random: random.split('last act') }, view, this.clients);
    const journal = new Journal({
      history,
      clock,
      firstMax: () => this.trimmer.firstMax,
      errorClass: cluster.product.library.RlogError,
    });
    this.journal = journal;
    this.readers = new TailReaders({ cluster, journal, secrets, random: random.split('readers') });
    this.eraser = new Eraser({ cluster, journal, secrets, random: random.split('erasures') });
    this.trimmer = new Trimmer({ ...parts, random: random.split('trims') }, view);
    this.actors = new Actors({ ...parts, journal, trimmer: this.trimmer, random: random.split('actors') });
  }

  private get elapsedMs(): number {
    return performance.now() - this.startedAt;
  }

  private get hasEnoughUpdates(): boolean {
    return countUpdates(this.journal.calls).stored >= this.updatesMin;
  }

  async run(ms: number): Promise<ChaosRun> {
    const violation =
      (await this.judged(ms)) ?? (this.findings.length > 0 ? `wrong answers: ${this.findings.length}` : null);
    return {
      seed: this.seed,
      nodes: this.cluster.cast.nodes,
      isEqual: this.cluster.cast.isAllPromotable,
      brokers: this.cluster.brokers.length,
      elapsedMs: this.elapsedMs,
      faults: this.nemesis.faults,
      attempts: this.clients.attempts,
      calls: this.journal.calls,
      findings: this.findings,
      links: this.cluster.links.map(({ counts }) => counts),
      looks: this.observer.looks,
      entries: this.log.length,
      tails: this.readers.counts,
      trims: this.trimmer.done,
      erasures: this.eraser.done,
      deaths: this.cluster.deaths,
      violation,
    };
  }

  private async judged(ms: number): Promise<string | null> {
    try {
      this.observer.start();
      this.clients.start();
      this.trimmer.start();
      this.eraser.start();
      this.actors.start();
      for (const { running } of [this.actors, this.observer, this.clients, this.readers, this.trimmer, this.eraser])
        running.catch(() => {
          this.isBroken = true;
        });
      await this.nemesis.untilBegun();
      await this.nemesis.run(this.elapsedMs + ms, () => this.isBroken);
      await this.nemesis.run(this.elapsedMs + ms, () => this.isBroken || this.hasEnoughUpdates);
      await this.nemesis.heal();
      await Promise.all([this.actors.stop(), this.clients.stop(), this.trimmer.stop(), this.eraser.stop()]);
      if (this.isBroken) await Promise.all([this.observer.stop(), this.readers.stop()]);
      await this.converge();
      await this.eraser.checkFolders();
      this.secrets.restoreIn(this.journal.calls);
      // The tails stay open for the last act; `untilLevel` checks their progress.
      const calls = this.journal.calls.map((call) =>
        call.operation === 'tail' ? { ...call, until: call.until ?? this.elapsedMs } : call,
      );
      const foreign = this.nemesis.faults.filter(({ kind }) => kind === 'folder of another log');
      this.findings = checkAnswers(calls, this.log, foreign, this.clients.acknowledged);
      this.history.judge(this.log);
      await this.readers.untilLevel(this.log);
      if (this.cluster.cast.count >= FORCED_MIN) await this.force();
      else say('no majority is lost at the end: that takes five nodes');
      await Promise.all([this.observer.stop(), this.readers.stop()]);
      return this.hasEnoughUpdates ? null : `fewer than ${this.updatesMin} updates were stored`;
    } catch (error) {
      if (error instanceof Violation) return error.message;
      throw error;
    }
  }

  /**
   * A majority of the voters is lost, and an operator says so: what is left goes on, and nothing of it is
   * truncated.
   */
  private async force(): Promise<void> {
    await this.nemesis.act(LAST_ACT, () => this.lastAct.strike());
    await this.nemesis.heal();
    await this.converge();
    await this.eraser.checkFolders();
    this.lastAct.judge(this.log);
    this.history.judge(this.log);
    // What was committed before is in the new branch, too, so nobody has anything to drop.
    await this.readers.untilLevel(this.log);
  }

  /**
   * Waits until every log equals that of the leader, which must still take an append that all nodes have to
   * hold (L1, L2).
   */
  private async converge(): Promise<void> {
    const deadline = performance.now() + CONVERGENCE_MS;
    for (let last = 'nothing'; ;) {
      const difference = await this.difference().catch((error: unknown) => String(error));
      if (difference === null) return;
      last = difference;
      if (performance.now() >= deadline) throw new Violation('L1', `not within ${CONVERGENCE_MS} ms: ${last}`);
      await pause(300);
    }
  }

  private async difference(): Promise<string | null> {
    const { masters, secondaries } = this.cluster.cast;
    const healths = await Promise.all(masters.map(async (node) => ({ node, health: await this.health(node) })));
    const holder = healths.find(({ health }) => health.role === 'master' && health.status === 'ok')?.node;
    if (holder === undefined) return `nobody leads: ${JSON.stringify(healths)}`;
    if ((await this.clients.append(holder)) !== 'ok') return 'an append for all was not acknowledged';
    const log = await this.observer.entriesOf(holder);
    for (const node of secondaries) {
      const own = await this.observer.entriesOf(node);
      const at = log.findIndex((entry, index) => JSON.stringify(entry) !== JSON.stringify(own[index]));
      if (at >= 0 || own.length !== log.length)
        return `${node} differs at seq ${at + 1}, ${own.length} of ${log.length}`;
    }
    this.log = log;
    return null;
  }

  private async health(node: string): Promise<Record<string, unknown>> {
    return (await this.cluster.ask(node, { path: '/health', withinMs: READ_MS })).json();
  }
}

function write(run: ChaosRun, out: string): void {
  const summary = summarize(run);
  mkdirSync(out, { recursive: true });
  const file = join(out, `chaos-${run.seed}`);
  const { findings, faults, attempts } = run;
  const failures = failuresOf(run.calls);
  writeFileSync(`${file}.json`, `${JSON.stringify({ summary, findings, faults, failures, attempts }, null, 1)}\n`);
  writeFileSync(`${file}.html`, pageOf(run));
  say(describe(summary));
  for (const { node, said } of run.deaths) say(`--- ${node} ended by itself:\n${said}`);
  say(`written: ${file}.json and ${file}.html`);
}

/** For whoever looks for the reason. */
function keepLogs(cluster: ChaosCluster, out: string, seed: number): void {
  const file = join(out, `chaos-${seed}.log`);
  writeFileSync(file, cluster.logText());
  say(`what the nodes have logged: ${file}`);
}

function say(line: string): void {
  process.stdout.write(`${line}\n`);
}

// What watches the nodes goes on for ever after a breach, and nobody waits for it.
void runProgram(PROGRAM, ({ values }) => main(values), { onReaderGone: terminate }).then(() => process.exit());
