/**
 * Defines `rlog stream`, which shows a stream's version or a consumer's position, and `rlog streams`, which
 * lists the streams.
 */
import type { StreamInfo } from '#client/answers';
import { defineProgram, flag, option } from '#process/cli/program';
import { streamNameFault } from '#protocol/stream';
import { defineCommand, given, numberField } from '../command-line/command';
import { FILTER_OPTIONS } from '../command-line/entry-options';
import { EXIT, WrongUse } from '../io/outcome';
import { entryCount, notify } from '../io/output';

const TITLES = ['stream', 'version', 'seq', 'first version', 'position'];
/**
 * The most rows in one table on a terminal. A longer list is printed as several tables, so that the rows held
 * in memory are bounded.
 */
const TABLE_ROWS = 1_000;
const LINEARIZABLE = flag('ask the master, so that the answer includes every committed append');

export const STREAM = defineCommand(
  defineProgram({
    does: "Shows a stream's version, or a consumer's position.",
    synopsis: ['rlog stream NAME [options]'],
    options: { '--linearizable': LINEARIZABLE },
    operands: { min: 1, max: 1, rule: 'the name of one stream is needed' },
    notes: `Prints the name, the last committed version and its seq, the first retained version, and the position
if the stream is a consumer. A stream that was never written has version 0.

Example:
  rlog stream account-7 --json`,
  }),
  async ({ values, operands: [name = ''] }, { log, output }) => {
    const fault = streamNameFault(name);
    if (fault !== null) throw new WrongUse(`the name of a stream ${fault}`);
    const info = await log.streamInfo(name, values['--linearizable'] ? { linearizable: true } : { committed: true });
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
      '--linearizable': LINEARIZABLE,
    },
    notes: `Prints the columns of rlog stream, or with --json one line for each stream. The list describes one
commit. A stream whose entries are all trimmed is not listed.

Examples:
  rlog streams --limit 20
  rlog streams --prefix order- --json`,
  }),
  async (
    { values: { '--prefix': prefix, '--limit': limit, '--linearizable': linearizable } },
    { host, log, output },
  ) => {
    const onProgress = (left: number): void => host.progress(`rlog: ${entryCount(left)} left to scan`);
    const isTable = host.isTerminal && !output.isJson;
    const rows: Cells[] = [];
    let isEmpty = true;
    for await (const info of log.streams({ ...given({ prefix, limit }), linearizable, onProgress })) {
      isEmpty = false;
      if (isTable) rows.push(cellsOf(info));
      else await output.row(info, cellsOf(info));
      if (rows.length === TABLE_ROWS) await output.table(null, TITLES, rows.splice(0));
      if (host.signal.aborted) break;
    }
    if (rows.length > 0) await output.table(null, TITLES, rows);
    if (isEmpty)
      notify(
        { host, output },
        `no stream${prefix === null ? '' : ` that begins with "${prefix.join('" or "')}"`} has a retained entry`,
      );
    return EXIT.done;
  },
);

type Cells = readonly (string | number)[];

function cellsOf({ stream, version, seq, firstVersion, position }: StreamInfo): Cells {
  return [stream, version, seq, firstVersion, position ?? '-'];
}
