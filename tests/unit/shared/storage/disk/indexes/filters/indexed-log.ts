/** A disk store with random entries, and the list of those entries as the model. */
import { NO_HARD_STATE } from '#protocol/hard-state';
import { controlRecord, entryOf } from '#protocol/record';
import { RecordSource } from '#tests/contract/log-records';
import { CrashingFileSystem } from '#tests/unit/shared/storage/disk/crashing-file-system';
import { DIRECTORY, randomOf, storeOn } from '#tests/unit/shared/storage/disk/disk-harness';

export const FOLDER = `${DIRECTORY}/filters`;
export const SIZES = { segmentBytes: 400_000, cacheBytes: 50_000, memtableSize: 50_000 };

export const PREFIXES = ['t', 't1', 't1.', 't12.', 't12.pet-3', 't3.pe', 'rare', 'rare-1', 'none', 'u-a', 'worker'];
export const TYPES = ['common', 'tenth', 'rare', 'say "é"\\', '😀', 'none', 'rlog.fence'];
export const HEADERS = ['customer:7', 'customer:8', 'customer:', 'kind:a', 'note:a"b\\', 'note:é', 'none:1'];

export class IndexedLog {
  fileSystem = CrashingFileSystem.empty();
  store;
  /** Every entry, including trimmed ones. */
  entries = [];
  first = 1;
  readonly random;
  readonly reports = [];
  private readonly source = new RecordSource();
  private versions = new Map();

  constructor(
    seed,
    private readonly options = {},
  ) {
    this.random = randomOf(seed);
  }

  static async create(seed, options = {}) {
    const log = new IndexedLog(seed, options);
    await log.open();
    await log.write([log.source.epochRecord(), log.source.formatRecord()]);
    return log;
  }

  get files() {
    return this.fileSystem.paths().filter((path) => path.startsWith(FOLDER));
  }

  below = (count) => Math.floor(this.random() * count);
  pick = (values) => values[this.below(values.length)];

  async open() {
    const onRepair = (_, { what }) => this.reports.push(what);
    this.store = await storeOn(this.fileSystem, { ...SIZES, onRepair, ...this.options });
  }

  async append(count, contentOf = () => this.randomContent()) {
    const records = this.source.entries(count, (at) => {
      const content = contentOf(at);
      if (content.stream === undefined) return content;
      this.versions.set(content.stream, (this.versions.get(content.stream) ?? 0) + 1);
      return { ...content, version: this.versions.get(content.stream) };
    });
    this.entries = this.entries.concat(records.map(({ bytes }) => entryOf(bytes)));
    await this.write(records);
  }

  /** Lets the index work until it has caught up, or for this many pieces of work. */
  async index(steps = Number.POSITIVE_INFINITY, load = 'busy') {
    for (let step = 0; step < steps && (await this.store.filters.advance(async () => undefined, load)); step += 1);
  }

  /** A new master replaces the entries after `seq`. */
  async truncateAfter(seq) {
    const index = this.store.opened.indexOf(seq);
    this.store.opened.truncateAfter(index);
    await this.store.truncateAfter(index);
    this.source.backTo({ index, seq });
    this.entries = this.entries.slice(0, seq);
    this.versions = new Map(this.entries.map(({ stream, version }) => [stream, version]));
    await this.write([this.source.epochRecord()]);
  }

  /** Commits a trim, and with it all entries. */
  async commitTrim(first, isPurge) {
    const { index, epoch, seq } = this.source.trimRecord(first);
    await this.write([
      controlRecord({ index, epoch, seq }, { control: 'trim', first, ...(isPurge && { purge: first }) }),
    ]);
    await this.store.saveHardState({ ...NO_HARD_STATE, ...this.store.hardState, commit: index });
    this.first = first;
  }

  async trim(first, isPurge) {
    await this.commitTrim(first, isPurge);
    await this.store.dropUpTo(this.store.opened.indexOf(first) - 1, isPurge);
  }

  /** Returns the seqs that a reader would check, and how many of them are left to a scan. */
  async proposed(selector, from = this.first, to = this.entries.length) {
    const found = { seqs: [], scanned: 0 };
    for (let next = from; next <= to;) {
      const { seqs, reached } = await this.store.filters.propose(
        { from: next, to, order: 'asc' },
        { selector, count: 1_000 },
      );
      found.seqs = found.seqs.concat(seqs ?? Array.from({ length: reached - next + 1 }, (_, at) => next + at));
      if (seqs === null) found.scanned += reached - next + 1;
      next = reached + 1;
    }
    return found;
  }

  private async write(records) {
    for (const record of records) this.store.opened.append(record);
    await this.store.append(records);
  }

  private randomContent() {
    const { below, pick } = this;
    const seq = this.source.seq;
    // Bookkeeping comes in runs, which hide the last input from a tail.
    if (seq % 500 > 470 || below(40) === 0) {
      const stream = pick(['worker-a', 'worker-b', 't1.worker']);
      const message = JSON.stringify({ 'worker-a': { prefix: 't12.' }, 'worker-b': { types: ['rare'] } }[stream] ?? {});
      return below(5) === 0 ? { stream, type: 'rlog.fence', message } : { stream, position: below(seq), message };
    }
    const rarely = (value, otherwise) => (below(300) === 0 ? value : otherwise);
    const unique = `u-${below(2 ** 40).toString(16)}`;
    const usual = pick([undefined, unique, ...Array(6).fill(`t${below(30)}.pet-${below(40)}`)]);
    const headers = { customer: rarely('', String(below(200))), ...rarely({ note: pick(['a"b\\', 'é']) }, {}) };
    return {
      stream: rarely(`rare-${below(20)}`, usual),
      type: rarely(pick(TYPES.slice(2, 5)), below(10) === 0 ? 'tenth' : pick(['common', 'common', undefined])),
      headers: pick([undefined, {}, headers, { ...headers, kind: pick(['a', 'b']) }]),
      message: pick(['', ',"stream":"rare-1","type":"rare"']),
    };
  }
}
