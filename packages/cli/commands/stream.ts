/**
 * Defines `rlog stream`, which shows a stream's version or a consumer's position, and `rlog streams`, which
 * lists the streams.
 */
import type { StreamInfo } from '#client/answers';
import { defineProgram, option } from '#process/cli/program';
import { streamNameFault } from '#protocol/stream';
import { defineCommand, given, numberField } from '../command-line/command';
import { FILTER_OPTIONS } from '../command-line/entry-options';
import { COMMITTED_READ_OPTIONS, doubtOf, READ_OPTIONS, readyMode } from '../command-line/read-mode';
import { EXIT, WrongUse } from '../io/outcome';
import { entryCount, notify } from '../io/output';

const TITLES = ['stream', 'version', 'seq', 'first version', 'position'];
/**
 * The most rows in one table on a terminal. A longer list is printed as several tables, so that the rows held
 * in memory are bounded.
 */
const TABLE_ROWS = 1_000;

export const STREAM = defineCommand(
  defineProgram({
    does: "Shows a stream's version, or a consumer's position.",
    synopsis: ['rlog stream NAME [options]'],
    options: READ_OPTIONS,
    operands: { min: 1, max: 1, rule: 'the name of one stream is needed' },
    notes: `Prints the name, the last version and its seq, the first retained version, and the position
if the stream is a consumer. A stream that was never written has version 0.

Example:
  rlog stream account-7 --json`,
  }),
  async ({ values, operands: [name = ''] }, context) => {
    const { log, output } = context;
    const fault = streamNameFault(name);
    if (fault !== null) throw new WrongUse(`the name of a stream ${fault}`);
    const info = await log.streamInfo(name, await readyMode(values, context));
    await output.table(info, TITLES, [cellsOf(info)]);
    return EXIT.done;
  },
);

export const STREAMS = defineCommand(
  defineProgram({
    does: 'Lists the streams, most recently written first.',
    synopsis: ['rlog streams [options]'],
    options: {
      '--prefix': FILTER_OPTIONS['--prefix'],
      '--limit': option('N', 'maximum number of streams', numberField(1)),
      ...COMMITTED_READ_OPTIONS,
    },
    notes: `Prints the columns of rlog stream, or with --json one line for each stream. The list describes one
commit. A stream whose entries are all trimmed is not listed.

Examples:
  rlog streams --limit 20
  rlog streams --prefix order- --json`,
  }),
  async ({ values }, context) => {
    const { '--prefix': prefix, '--limit': limit } = values;
    const { host, log, output } = context;
    const mode = await readyMode(values, context);
    const onProgress = (left: number): void => host.progress(`rlog: ${entryCount(left)} left to scan`);
    const isTable = host.isTerminal && !output.isJson;
    const rows: Cells[] = [];
    let isEmpty = true;
    for await (const info of log.streams({ ...given({ prefix, limit }), ...mode, onProgress })) {
      isEmpty = false;
      if (isTable) rows.push(cellsOf(info));
      else await output.row(info, cellsOf(info));
      if (rows.length === TABLE_ROWS) await output.table(null, TITLES, rows.splice(0));
      if (host.signal.aborted) break;
    }
    if (rows.length > 0) await output.table(null, TITLES, rows);
    if (isEmpty)
      notify(
        context,
        `no stream${prefix === null ? '' : ` that begins with "${prefix.join('" or "')}"`} has a retained entry${doubtOf(mode)}`,
      );
    return EXIT.done;
  },
);

type Cells = readonly (string | number)[];

function cellsOf({ stream, version, seq, firstVersion, position }: StreamInfo): Cells {
  return [stream, version, seq, firstVersion, position ?? '-'];
}
