/** Formats the measurements on three hosts as a table. */
import { median } from '../load/builds';
import { markOf, type Run, tableLines } from '../report/report';
import type { HostRow } from './rows';
import type { HangSample, OutageSample, OverloadSample, Sample } from './samples';

export interface HostRowResult extends Omit<HostRow, 'outage'> {
  readonly samples: readonly Sample[];
  /** Why repetitions gave no sample. */
  readonly failures: readonly string[];
  /** The build of `--other-dist`, measured in turns with this one. */
  readonly other?: Pick<HostRowResult, 'samples' | 'failures'> & { readonly name: string };
}

export interface HostsRun extends Omit<Run, 'rows' | 'series' | 'budgets'> {
  readonly rows: readonly HostRowResult[];
}

interface Summary {
  readonly result: string;
  readonly atReturn?: string;
  /** What the targets apply to. */
  readonly value: number;
  /** What two builds are compared by; absent for counts and failures. */
  readonly medianMs?: number;
}

export function hostsTable(rows: readonly HostRowResult[], { withTargets }: { readonly withTargets: boolean }): string {
  const hasOther = rows.some(({ other }) => other !== undefined);
  const body = rows.map((row) => {
    const { title, floor, goal, samples } = row;
    const { result, atReturn = '', value } = summaryOf(row);
    const targets = [`${floor} / ${goal}`, markOf({ value, floor, goal, lessIsBetter: true })];
    return [
      title,
      result,
      atReturn,
      String(samples.length),
      ...(withTargets ? targets : []),
      ...(hasOther ? [otherCell(row)] : []),
    ];
  });
  return tableLines(
    [
      'Fault',
      'Result',
      'At the return',
      'Runs',
      ...(withTargets ? ['Floor / goal', 'Meets'] : []),
      ...(hasOther ? ['Other build'] : []),
    ],
    body,
  );
}

/** The ratio is this build's median pause over the other's. */
function otherCell(row: HostRowResult): string {
  if (row.other === undefined) return '';
  const [own, other] = [summaryOf(row), summaryOf({ ...row, ...row.other })];
  const ratio = own.medianMs && other.medianMs ? `, ratio ${(own.medianMs / other.medianMs).toFixed(2)}` : '';
  return `${row.other.name}: ${other.result}${ratio}`;
}

/**
 * Returns the tables of the performance page. The overload only guards against regressions, and is left out.
 */
export function hostsSummary(rows: readonly HostRowResult[]): string[] {
  const outages = rows.filter(({ group }) => group !== 'hung' && group !== 'overload');
  const hangs = rows.filter(({ group }) => group === 'hung');
  return [...(outages.length > 0 ? [outagesTable(outages)] : []), ...(hangs.length > 0 ? [hangsTable(hangs)] : [])];
}

/** The loss of the master's host shares its line with the same fault of a secondary's host. */
function outagesTable(rows: readonly HostRowResult[]): string {
  const ofSecondary = ({ title }: HostRowResult): HostRowResult | undefined =>
    rows.find((row) => row.title !== title && row.title === title.replace("the master's", "a secondary's"));
  const paired = rows.map(ofSecondary);
  const body = rows.flatMap((row, at) => {
    const other = paired[at];
    if (paired.includes(row)) return [];
    return [[row.title, summaryOf(row).result, other ? summaryOf(other).result : '', String(row.samples.length)]];
  });
  return tableLines(['Fault', 'Pause', "Of a secondary's host", 'Runs'], body);
}

/** Shows only the speed against etcd, because the table of outages has the pause after a freeze. */
function hangsTable(rows: readonly HostRowResult[]): string {
  const body = rows.map((row) => {
    const { result, value } = summaryOf(row);
    return [row.title, row.failures.length > 0 ? result : (1 / value).toFixed(2), String(row.samples.length)];
  });
  const [sample] = rows.flatMap(({ samples }) => samples as readonly HangSample[]);
  return tableLines(['Fault', `Speed against etcd ${sample?.etcdVersion ?? ''}`, 'Runs'], body);
}

/** A row with a failure shows no time, because the other repetitions would flatter it. */
function summaryOf({ group, samples, failures }: HostRowResult): Summary {
  if (failures.length > 0)
    return { result: `failed in ${failures.length} of ${failures.length + samples.length} runs`, value: Number.NaN };
  if (group === 'hung') return ofHangs(samples as readonly HangSample[]);
  if (group === 'overload') return ofOverload(samples[0] as OverloadSample);
  const down = (samples as readonly OutageSample[]).map(({ downMs }) => downMs);
  const back = (samples as readonly OutageSample[]).map(({ backMs }) => backMs);
  return {
    result: spread(down),
    atReturn: spread(back),
    value: Math.max(...down, ...back) / 1000,
    medianMs: median(down),
  };
}

function ofHangs(samples: readonly HangSample[]): Summary {
  const [own, etcd] = [median(samples.map(({ ownMs }) => ownMs)), median(samples.map(({ etcdMs }) => etcdMs))];
  const result = `${seconds(own)} s (etcd ${samples[0]?.etcdVersion}: ${seconds(etcd)} s)`;
  return { result, value: own / etcd, medianMs: own };
}

function ofOverload({ elections, minutes, entries, bulks, failedCalls }: OverloadSample): Summary {
  const work = `${entries.toLocaleString('en')} entries, ${bulks} bulks, ${failedCalls} failed calls`;
  return { result: `${elections} in ${minutes} min (${work})`, value: elections };
}

function spread(timesMs: readonly number[]): string {
  return `${seconds(median(timesMs))} s${timesMs.length > 1 ? ` (${seconds(Math.max(...timesMs))})` : ''}`;
}

function seconds(ms: number): string {
  return (ms / 1000).toFixed(2);
}
