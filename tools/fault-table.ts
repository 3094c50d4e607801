/**
 * Makes the table of faults from what the fault tests measured: fault, what a client sees, how
 * long, what brought it back, test.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { defineProgram, option } from '#process/cli/program';
import { runProgram } from '#process/cli/run-program';
import { textField } from '#process/setting-fields';

/** A line of the report, as tests/support/real/fault-watch.ts writes it. */
interface FaultRow {
  readonly fault: string;
  readonly clientSees: string;
  readonly writableAgainMs: number;
  readonly convergedMs: number;
  readonly broughtBackBy: string;
  /** "path: name". */
  readonly test: string;
}

const PROGRAM = defineProgram({
  does: 'Makes the table of docs/reference/faults.md from what the fault tests measured.',
  synopsis: [
    'RLOG_FAULT_REPORT=faults.jsonl npm run test:integration',
    'npx tsx tools/fault-table.ts faults.jsonl --into docs/reference/faults.md --on "commit, machine and load"',
  ],
  options: {
    '--into': option('FILE', 'write the page there (stdout)', textField(null)),
    '--on': option('TEXT', 'a sentence on where it was measured', textField(null)),
  },
  operands: { min: 1, max: 1, rule: 'Exactly one report must be given.' },
  notes: 'The report has one JSON line for each fault and each run of its test; the last line of a fault counts.',
});

void runProgram(PROGRAM, ({ values, operands: [report = ''] }) => {
  const faults = new Map<string, FaultRow>();
  for (const [at, line] of readFileSync(report, 'utf8').split('\n').entries()) {
    if (line.trim() === '') continue;
    const row = parse(line, `${report}, line ${at + 1}`);
    faults.set(row.fault, row);
  }
  const rows = [...faults.values()].sort((a, b) => a.fault.localeCompare(b.fault));
  const page = headOf(values['--on']) + rows.map(rowOf).join('');
  if (values['--into'] === null) process.stdout.write(page);
  else writeFileSync(values['--into'], page);
  return 0;
});

function headOf(measuredOn: string | null): string {
  return `# Faults and recovery times

Each row links to a test that runs three nodes and RabbitMQ on one machine. Clients retry with their
ids after a 503 or a lost connection. The test ends by checking that all logs are equal, without
duplicates, and hold every entry that the [guarantees](../guarantees.md) cover.

*Writable* is the time from the start of the fault to the next append acknowledged by a majority.
If the fault blocks all appends while it lasts, the time counts from its end. *Converged* is the
time from the end of the fault until all nodes show the same log.

To regenerate this page, see \`npx tsx tools/fault-table.ts --help\`.
${measuredOn === null ? '' : `\n${measuredOn}\n`}
| Fault | Clients see | Writable | Converged | Recovered by |
| --- | --- | --- | --- | --- |
`;
}

function parse(line: string, where: string): FaultRow {
  try {
    return JSON.parse(line) as FaultRow;
  } catch (cause) {
    throw new Error(`${where} is not JSON`, { cause });
  }
}

function rowOf({ fault, clientSees, writableAgainMs, convergedMs, broughtBackBy, test }: FaultRow): string {
  const [file] = test.split(': ');
  const cells = [
    `[${fault}](../../${file})`,
    clientSees,
    duration(writableAgainMs),
    duration(convergedMs),
    broughtBackBy,
  ];
  return `| ${cells.map((cell) => String(cell).replaceAll('|', '\\|')).join(' | ')} |\n`;
}

/** Two digits are all that one run on one machine can tell. */
function duration(ms: number): string {
  const rounded = Number(ms.toPrecision(2));
  return rounded < 1000 ? `${rounded} ms` : `${rounded / 1000} s`;
}
