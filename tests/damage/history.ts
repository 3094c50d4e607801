/**
 * One seeded history of damage, read errors, crashes, full disks, trims and wipes on up to five stores. The
 * seeds from `FIRST_ERASING_SEED` on add erasures.
 */
import assert from 'node:assert/strict';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { controlRecord, type EraseControl, type LogRecord } from '#protocol/record';
import type { WireMessage } from '#protocol/wire/messages';
import { replace } from '#simulator/planting';
import { RecordSource } from '#tests/contract/log-records';
import { randomOf } from '#tests/unit/shared/storage/disk/disk-harness';
import { checkHealed, checkReads, checkScrub } from './checks';
import { checkFinished, checkFinishes, checkHashes, checkHeaders } from './erasure-checks';
import { Erasures, secretOf } from './erasures';
import { damage, failReads, KINDS, loseFile, pick } from './faults';
import { type Process, SENDER, StoreNode, type World } from './store-node';

export const FIRST_ERASING_SEED = 2_000_000;
const STEPS = 36;
const TICK_MS = 500;

type Actions = Record<string, readonly [weight: number, act: () => unknown]>;

/** Resolves with `World.met`. Rejects with the finding, and the steps that led to it. */
export async function runHistory(seed: number): Promise<ReadonlySet<string>> {
  const history = new History(seed);
  const restore = replace(Math, 'random', { value: randomOf(seed) });
  // An erasure waits until an unused snapshot has been idle for some time.
  const restoreClock = history.erases
    ? replace(Object.getPrototypeOf(performance), 'now', { value: () => history.now })
    : null;
  try {
    await history.run();
    return history.met;
  } catch (cause) {
    const steps = `seed ${seed}, ${JSON.stringify(history.sizes)}\n${history.steps.join('\n')}`;
    throw new Error(`${String(cause)}\n${steps}`, { cause });
  } finally {
    restore();
    restoreClock?.();
  }
}

class History implements World {
  readonly log: LogRecord[] = [];
  readonly erasures = new Erasures(this.log);
  readonly erases: boolean;
  readonly steps: string[] = [];
  readonly random;
  readonly sizes;
  readonly nodes: StoreNode[];
  first = 1;
  now = 0;
  private readonly source = new RecordSource();
  private readonly messages: { from: string; to: string; message: WireMessage }[] = [];
  readonly met = new Set<string>();
  isHostile = true;

  constructor(seed: number) {
    this.random = randomOf(seed);
    this.erases = seed >= FIRST_ERASING_SEED;
    this.sizes = {
      segmentBytes: this.pick([3_000, 12_000, 60_000]),
      aheadBytes: this.pick([0, 0, 8_000]),
      checkpointBytes: this.pick([4_000, Infinity]),
      memtableSize: this.pick([30, 1_000]),
      splitBytes: 5_000,
      ...(this.erases && { windowRecords: this.pick([25, 1_000]) }),
    };
    this.nodes = ['a', 'b', 'c', 'd', 'e'].slice(0, this.pick([1, 3, 3, 5])).map((name) => new StoreNode(name, this));
  }

  send(from: string, to: string, message: WireMessage): void {
    this.messages.push({ from, to, message });
  }

  async run(): Promise<void> {
    const { source, nodes } = this;
    // No store id is that of a voter, and the last node has no vote.
    const names = nodes.map(({ name }) => name);
    const voters = names.slice(0, Math.max(1, names.length - 1)).map((node) => ({ node, store: 'former' }));
    this.log.push(source.epochRecord(), source.formatRecord());
    this.log.push(controlRecord(source.membersRecord([]), { control: 'members', voters, members: names.slice(1) }));
    for (const node of nodes) await node.start();
    await this.append(12);
    if (this.random() < 0.5) {
      this.trim(2 + this.below(source.seq / 2));
      for (const node of nodes) await this.drop(node);
      await this.pass(1);
    }
    for (let step = 0; step < STEPS; step += 1) await this.step(this.pick(nodes));
    if (this.erases) await this.strikeErasure(this.pick(nodes));
    this.isHostile = false;
    await this.settle();
    this.steps.push('trim all');
    this.trim(source.seq + 1);
    await this.settle();
  }

  private async step(node: StoreNode): Promise<void> {
    const { random, nodes } = this;
    const actions: Actions = {
      append: [4, () => this.append(3)],
      'damage a record': [7, () => this.damageRecord(nodes.filter((each) => each === node || random() < 0.35))],
      'damage a file': [3, () => this.damageFile(node)],
      'fail reads': [2, () => this.failReads(node)],
      'end read errors': [2, () => this.endReadErrors(node)],
      'fill the disk': [1, () => node.fillDisk(this.pick([0, 7_000, 20_000]))],
      'free the disk': [2, () => Object.assign(node.disk, { space: Infinity })],
      trim: [1, () => this.trim(this.first + this.below((this.source.seq - this.first) / 2))],
      drop: [2, () => this.drop(node)],
      stop: [1, () => node.stop()],
      crash: [2, () => node.crash(this.pick(['kill', 'power loss'] as const))],
      'crash soon': [2, () => Object.assign(node.disk, { crashAt: node.disk.operations + 1 + this.below(25) })],
      start: [5, () => this.startAll()],
      wipe: [1, () => random() < 0.4 && nodes.splice(nodes.indexOf(node), 1, new StoreNode(node.name, this))],
      abandon: [1, () => this.abandon(node)],
      scrub: [3, () => checkScrub(node, this)],
      read: [3, () => checkReads(node, this)],
      ...(this.erases && this.erasureActions(node)),
    };
    const name = this.pick(Object.entries(actions).flatMap(([each, [weight]]) => Array<string>(weight).fill(each)));
    this.steps.push(`${name} ${node.name}`);
    await actions[name]?.[1]();
    await this.pass(this.below(4));
    for (const each of nodes.filter(({ process }) => process !== null)) {
      each.checkSurvivors();
      each.countSurvivors();
      checkFinished(each, this);
    }
  }

  private erasureActions(node: StoreNode): Actions {
    const apply = () => node.attempt((process) => node.erase(process));
    const applyAndCrash = async () => {
      await this.erase();
      node.disk.crashAt = node.disk.operations + 1 + this.below(this.pick([40, 200]));
      await apply();
    };
    return {
      erase: [3, () => this.erase()],
      'erase and apply': [2, () => this.erase().then(apply)],
      'erase and crash': [2, applyAndCrash],
      'apply during a scrub': [1, () => node.attempt((process) => this.applyDuringScrub(node, process))],
      'look up hashes': [1, () => checkHashes(node, this)],
    };
  }

  /** Ends some histories with a sequence that single steps rarely form. */
  private async strikeErasure(node: StoreNode): Promise<void> {
    const strikes = {
      'crash after a rewrite': () => this.crashAfterRewrite(node),
      'fetch a lost segment': () => this.fetchLostSegment(node),
      spare: () => undefined,
    };
    const [name, strike] = this.pick(Object.entries(strikes));
    this.steps.push(`${name} ${node.name}`);
    await this.startAll();
    await strike();
    await this.startAll();
    node.checkSurvivors();
    checkFinished(node, this);
  }

  private async crashAfterRewrite(node: StoreNode): Promise<void> {
    await this.erase();
    const { disk } = node;
    const rename = disk.rename.bind(disk);
    disk.rename = async (from, to) => {
      await rename(from, to);
      if (to.endsWith('.log')) disk.crashAt = disk.operations + 1 + this.below(4);
    };
    await node.attempt((process) => node.erase(process));
    disk.rename = rename;
    checkHeaders(node);
  }

  /** The store fetches originals again, and restarts before it has erased them. */
  private async fetchLostSegment(node: StoreNode): Promise<void> {
    await node.attempt((process) => node.erase(process));
    await node.stop();
    const copy = this.pick(node.copies.filter(({ record }) => this.erasures.selected.has(record.index)));
    if (copy !== undefined) await loseFile(node, copy.path);
    node.countSurvivors();
    await node.start();
    await node.catchUp(true, 0);
    await node.stop();
  }

  private async applyDuringScrub(node: StoreNode, process: Process): Promise<void> {
    const erasing = node.erase(process);
    await process.store.verify(() => nextTurn()).finally(() => erasing);
  }

  private async erase(): Promise<void> {
    const { source, log, random } = this;
    const { seq, stream = '' } = this.pick(log.filter(({ control }) => control === null));
    const selection = this.pick<Partial<EraseControl>>([
      { streams: [stream] },
      { streams: [stream], upTo: seq },
      { prefixes: [stream.slice(0, 3)] },
      { seqs: [[seq, seq + this.below(4)]] },
      { seqs: [[source.seq, source.seq]] },
    ]);
    const record = source.eraseRecord(selection);
    this.steps.push(`  record ${record.index} erases ${JSON.stringify(record.control)}`);
    log.push(record);
    this.erasures.add(record.control as EraseControl);
    for (const node of this.nodes) if (random() < 0.8) await node.catchUp(random() < 0.9);
  }

  private async append(units: number): Promise<void> {
    const { source, log, random } = this;
    if (random() < 0.3) log.push(source.epochRecord());
    for (let unit = 0; unit < units; unit += 1) {
      const [stream, count] = [`s-${Math.floor(source.seq / 20) + this.below(2)}`, this.pick([1, 1, 4, 12])];
      const head = log.findLast((record) => record.stream === stream)?.version ?? 0;
      const entryAt = (at: number) => ({
        ...{ id: `id-${source.seq + 1}`, stream, version: head + at + 1 },
        ...(count > 1 && { part: [at + 1, count] as const }),
        message:
          'x'.repeat(1 + this.below(random() < 0.1 ? 3_000 : 100)) + (this.erases ? secretOf(source.seq + 1) : ''),
      });
      log.push(...source.entries(count, entryAt));
    }
    for (const node of this.nodes) if (random() < 0.9) await node.catchUp(random() < 0.9);
  }

  private trim(first: number): void {
    if (first <= this.first) return;
    this.first = first;
    this.log.push(this.source.trimRecord(first));
  }

  private async drop(node: StoreNode): Promise<void> {
    await node.catchUp(true);
    const index = (this.log.find(({ seq }) => seq === this.first) as LogRecord).index - 1;
    if (node.process !== null && this.first > 1 && index <= node.commit)
      node.process.drops.push({ index, isExact: this.random() < 0.7 });
  }

  /** Often the first retained record, or the last one. */
  private damageRecord(nodes: readonly StoreNode[]): void {
    const { log } = this;
    const edges = [log.length, log.findIndex(({ seq }) => seq === this.first)];
    const index = this.random() < 0.25 ? this.pick(edges) : 1 + this.below(log.length);
    for (const node of nodes) {
      const copy = node.copies.find(({ record }) => record.index === index);
      if (copy !== undefined) this.damage(node, copy.path, copy.end - 1 - this.below(40 + copy.record.bytes.length));
    }
  }

  private async damageFile(node: StoreNode): Promise<void> {
    const path = this.pick(node.disk.paths().filter((each) => !/damaged-|replaced-/.test(each)));
    if (path === undefined) return;
    if (this.random() < 0.85) return this.damage(node, path, this.below(node.disk.sizeOf(path)));
    this.steps.push(`  lose ${path}`);
    await node.stop();
    if (node.disk.paths().includes(path)) await loseFile(node, path);
    node.countSurvivors();
  }

  private failReads(node: StoreNode): void {
    const copy = this.pick(node.copies.filter(({ hasFrame }) => hasFrame));
    if (copy !== undefined) this.steps.push(`  ${failReads(node, copy.path, copy.end - 1, this.random)}`);
  }

  private endReadErrors(node: StoreNode): Promise<void> {
    node.disk.endReadErrors();
    node.takeCure();
    return node.attempt(({ store }) => store.reread());
  }

  private damage(node: StoreNode, path: string, byte: number): void {
    const kind = this.pick(KINDS);
    this.steps.push(`  ${kind} on ${node.name} at ${byte} of ${path}`);
    if (byte >= node.disk.sizeOf(path)) return;
    damage(node, kind, path, byte, this.random);
    node.countSurvivors();
    this.met.add(path.replace('/log/', '').replace(/[\d-]+/, '*'));
  }

  private async abandon(node: StoreNode): Promise<void> {
    const index = node.process?.repairer.unrepaired?.index;
    if (index === undefined) return;
    node.excuses.from = Math.min(node.excuses.from, index);
    await node.receive({ type: 'abandon', ...SENDER, index }, 'operator');
  }

  private async startAll(): Promise<void> {
    for (const node of this.nodes) if (node.process === null) await node.start();
  }

  /** Without further faults, until no store reopens any more. */
  private async settle(): Promise<void> {
    const { nodes } = this;
    this.steps.push('settle');
    await this.pass(1);
    for (const node of nodes) Object.assign(node.disk, { crashAt: 0, space: Infinity });
    for (const node of nodes) await this.endReadErrors(node);
    for (let round = 0, before: unknown[] = []; nodes.some(({ process }, at) => process !== before[at]); round += 1) {
      assert.ok(round < 12, 'a store reopens again and again');
      await this.startAll();
      before = nodes.map(({ process }) => process);
      for (const node of nodes) await node.catchUp(true).then(() => checkScrub(node, this));
      const isDamaged = ({ process }: StoreNode) =>
        process?.drops[0] ||
        process?.store.damage.lacksIndex ||
        process?.store.damage.holes[0] ||
        process?.store.erasure.isPending;
      for (let ticks = 0; ticks < 200 && nodes.some(isDamaged); ticks += 1) await this.pass(1);
    }
    for (const node of nodes) await checkReads(node, this);
    for (const node of nodes) node.checkSurvivors();
    checkHealed(nodes, this);
    if (this.erases)
      for (const node of nodes) {
        checkFinished(node, this);
        checkFinishes(node, this);
        await checkHashes(node, this);
      }
  }

  private async pass(ticks: number): Promise<void> {
    const { random, messages, nodes, isHostile } = this;
    for (let tick = 0; tick < ticks; tick += 1) {
      this.now += TICK_MS;
      for (const node of nodes) await node.tick();
      for (await nextTurn(); messages.length > 0 && !(isHostile && random() < 0.1); await nextTurn())
        for (const sent of messages.splice(0)) {
          const fate = isHostile ? random() : 1;
          if (fate < 0.05) continue;
          if (fate < 0.1) messages.push(sent);
          const message = fate < 0.4 ? falsified(sent.message, this.erasures.newest) : sent.message;
          await nodes.find(({ name }) => name === sent.to)?.receive(message, sent.from);
        }
    }
    await nextTurn();
    for (const node of nodes) await node.attempt(() => undefined);
  }

  private pick<T>(items: readonly T[]): T {
    return pick(this.random, items);
  }

  private below(limit: number): number {
    return Math.floor(this.random() * limit);
  }
}

/**
 * As from a node whose log differs, and does not know it yet. Records before an erase record stay true,
 * because no checksum can verify a copy with blanks, and a master erases only while no member differs.
 */
function falsified(message: WireMessage, erasureIndex: number): WireMessage {
  if (message.type !== 'entries' || message.prevIndex < erasureIndex) return message;
  const other = (bytes: Uint8Array) => Buffer.from(Buffer.from(bytes).toString().replace('"x', '"!'));
  return { ...message, records: message.records.map((record) => ({ ...record, bytes: other(record.bytes) })) };
}
