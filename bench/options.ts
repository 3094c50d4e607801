/** What can be asked of a benchmark, from the command line. */
import { join } from 'node:path';
import { WAYS, type Way } from '#launcher/broker/provide';
import { defineProgram, flag, option, type ValuesOf } from '#process/cli/program';
import { positiveField, textField, wholeNumberField, wordField, wordsField } from '#process/setting-fields';
import { HOST_GROUPS, type HostGroup } from './hosts/rows';
import { PEER_NAMES, type PeerName } from './peers/peer';
import { PEER_ROWS, publishedRows } from './peers/ratios';

export interface Options {
  readonly isQuick: boolean;
  /** Ids of the rows wanted; empty: all. */
  readonly rows: readonly string[];
  /** Peers to compare with instead of measuring rows; empty: none. */
  readonly peers: readonly PeerName[];
  /** Beside the peers, also read from a log with ten times the streams. */
  readonly hasLargeLog: boolean;
  /** Beside the peers, also measure our cluster on three brokers, with each type of queue. */
  readonly hasThreeBrokers: boolean;
  /** Added to every sync of every system in a comparison; 0: nothing. */
  readonly syncDelayMs: number;
  /** Measurements on three hosts to make instead of the rows; empty: none. */
  readonly hosts: readonly HostGroup[];
  /** How often each measurement on three hosts is made. */
  readonly repeat: number;
  readonly overloadMinutes: number;
  /** Of the rows `soak` and `retention`. */
  readonly minutes: number;
  /** Where the compiled product is. */
  readonly dist: string;
  /** Another compiled product, and another Node executable, to compare with; null: none. */
  readonly otherDist: string | null;
  readonly otherNode: string | null;
  /** Length of a measurement. Each side of a row's round takes half of it; a peer's turn, all. */
  readonly seconds: number;
  /** Folder for what was measured: run.json and the plots. */
  readonly out: string;
  /** A saved run to compare with; null: none. */
  readonly compare: string | null;
  /** Fail when a ratio has fallen too far (main.ts). */
  readonly check: boolean;
  /** Baselines by CPU to check against; without this CPU's, the former build. Null: no check. */
  readonly baseline: string | null;
  /** A saved run to show instead of measuring; null: measure. */
  readonly from: string | null;
  /** A saved run whose rows are kept where this one has none; null: this run alone. */
  readonly into: string | null;
  /** Write the run into docs/performance.md and bench/README.md. */
  readonly docs: boolean;
  /** How the broker is to be had; null: as `npm start` has it. */
  readonly way: Way | null;
  /** Folder for a CPU profile of each node; null: none. */
  readonly profile: string | null;
}

export const PROGRAM = defineProgram({
  does: 'Measures the log on this machine, each row beside its limit; see bench/README.md.',
  synopsis: ['npm run bench -- [options]'],
  options: {
    '--quick': flag('fewer rounds and short logs'),
    '--rows': option('a,b', 'only these rows; with --hosts, the beginnings of their titles', textField('')),
    '--minutes': option(
      'M',
      'of the rows soak and retention, which only run when they are named (60)',
      positiveField(60),
    ),
    '--peers': option('a,b', `compare our cluster with these: ${PEER_NAMES.join(',')}`, wordsField(PEER_NAMES)),
    '--large-log': flag('with --peers: also measure the row read in a log ten times as large'),
    '--three-brokers': flag('with --peers: also measure promotable nodes on a RabbitMQ cluster'),
    '--sync-delay': option('MS', 'with --peers postgres: add this to every sync; needs Linux and cc', positiveField(0)),
    '--hosts': option('a,b', `no rows, but outages on three hosts: ${HOST_GROUPS.join(',')}`, wordsField(HOST_GROUPS)),
    '--repeat': option(
      'N',
      'repetitions of each outage of --hosts (1)',
      wholeNumberField({ min: 1, max: 1000, fallback: 1 }),
    ),
    '--overload-minutes': option('M', 'of --hosts overload (10)', positiveField(10)),
    '--out': option('DIR', 'where run.json (peers.json, hosts.json) and the plots go (.cache/bench)', textField(null)),
    '--compare': option('FILE', 'compare with a saved run.json', textField(null)),
    '--check': flag('exit 1 when a ratio has fallen by more than a half against --compare'),
    '--baseline': option('FILE', "check against this CPU's runs in FILE, or else the former build", textField(null)),
    '--docs': flag(
      'rewrite the tables that docs/performance.md and bench/README.md have for this run; --peers then measures the rows shown there',
    ),
    '--into': option('FILE', 'add the rows, or a comparison with --sync-delay, to a saved run', textField(null)),
    '--from': option('FILE', 'show a saved run.json (or peers.json, hosts.json), measure nothing', textField(null)),
    '--broker': option('WAY', `one of ${WAYS.join(', ')} (as npm start)`, wordField(WAYS, null)),
    '--dist': option('DIR', 'the compiled product to measure (dist)', textField(null)),
    '--other-dist': option(
      'DIR',
      'compare with this compiled product in the rows other-dist and failover-*, --peers and --hosts',
      textField(null),
    ),
    '--other-node': option('FILE', 'add the row other-node, with the nodes on this Node executable', textField(null)),
    '--seconds': option('S', 'length of a measurement (3; with --peers 8, or 0.3 if --quick)', positiveField(0)),
    '--profile': option(
      'DIR',
      'write a CPU profile of each node of the shared cluster; with --peers, for each row',
      textField(null),
    ),
  },
  notes: `Rows of --peers:
${PEER_ROWS.map(({ id }) => id).join(', ')}.

Exit codes: 0 measured; 1 a ratio has fallen too far, or a row failed; 2 wrong use;
3 measured, and --baseline found nothing to compare with.`,
});

export function optionsOf(values: ValuesOf<typeof PROGRAM>, root: string): Options {
  // Other peers may sync without the C library, which is where the delay is added.
  if (values['--sync-delay'] > 0 && values['--peers'].join() !== 'postgres')
    throw new Error('--sync-delay needs --peers postgres');
  const isOnSlowerDisk = values['--sync-delay'] > 0 && !values['--three-brokers'];
  if (values['--peers'].length > 0 && values['--into'] !== null && !isOnSlowerDisk)
    throw new Error('with --peers, --into needs --sync-delay, and does not take --three-brokers');
  if (isOnSlowerDisk && values['--docs'] && values['--into'] === null)
    throw new Error('with --sync-delay, --docs needs --into and the peers.json of the comparison without a delay');
  const peerSeconds = values['--quick'] ? 0.3 : 8;
  const isPublished = values['--docs'] && values['--peers'].length > 0;
  const published = isPublished ? publishedRows(values['--sync-delay'] > 0).map(({ id }) => id) : [];
  return {
    isQuick: values['--quick'],
    rows: values['--rows'] ? values['--rows'].split(',').filter((row) => row !== '') : published,
    peers: values['--peers'],
    hasLargeLog: values['--large-log'],
    hasThreeBrokers: values['--three-brokers'],
    syncDelayMs: values['--sync-delay'],
    hosts: values['--hosts'],
    repeat: values['--repeat'],
    overloadMinutes: values['--overload-minutes'],
    minutes: values['--minutes'],
    dist: values['--dist'] ?? join(root, 'dist'),
    otherDist: values['--other-dist'],
    otherNode: values['--other-node'],
    seconds: values['--seconds'] || (values['--peers'].length === 0 ? 3 : peerSeconds),
    out: values['--out'] ?? join(root, '.cache', 'bench'),
    compare: values['--compare'],
    check: values['--check'],
    baseline: values['--baseline'],
    from: values['--from'],
    into: values['--into'],
    docs: values['--docs'],
    way: values['--broker'],
    profile: values['--profile'],
  };
}
