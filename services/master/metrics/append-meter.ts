/**
 * Counts appends by write concern and outcome, and measures how long they take. One is counted for
 * each request, or at once for the lines that share one, and costs two look-ups and some additions:
 * `npm run bench:metrics` measures it.
 */
import type { Series } from '#node/metrics/catalogue';
import { Distribution, DURATIONS_S } from '#process/distribution';
import type { WriteConcern } from '#protocol/write-concern';
import type { AppendAnswer } from '../core/events';

/**
 * Clients may ask for any number of nodes. Above this one, which few logs have, the numbers share a
 * series.
 */
const NAMED_W_MAX = 9;
const MORE = `${NAMED_W_MAX + 1}+`;

/** Appends that wait for one answer. */
export interface MeasuredAppends {
  /** As asked for. */
  readonly writeConcern: WriteConcern;
  /** Monotonic time of their arrival in milliseconds. */
  readonly startedAt: number;
  readonly count: number;
}

interface ConcernCounts {
  readonly w: string;
  readonly outcomes: Map<string, number>;
  /** Seconds. */
  readonly durations: Distribution;
}

/** The appends of one master since its process started. */
export class AppendMeter {
  private readonly concerns = new Map<WriteConcern, ConcernCounts>();
  private readonly usual: ConcernCounts;

  /** @param usual the concern of an append that names none: it has a series from the start */
  constructor(usual: WriteConcern) {
    this.usual = this.concernOf(usual);
    this.usual.outcomes.set('acknowledged', 0);
  }

  /** The appends have their answer. */
  ended({ writeConcern, startedAt, count }: MeasuredAppends, answer: AppendAnswer): void {
    const { outcomes, durations } = this.concernOf(writeConcern);
    const outcome = nameOf(answer);
    outcomes.set(outcome, (outcomes.get(outcome) ?? 0) + count);
    if ('acks' in answer) durations.observe((performance.now() - startedAt) / 1000, count);
  }

  /** The clients left before their answer. */
  left({ writeConcern, count }: MeasuredAppends): void {
    const { outcomes } = this.concernOf(writeConcern);
    outcomes.set('client-left', (outcomes.get('client-left') ?? 0) + count);
  }

  get totals(): readonly Series<'rlog_appends_total'>[] {
    return [...this.concerns.values()].flatMap(({ w, outcomes }) =>
      [...outcomes].map(([outcome, value]) => ({ labels: { w, outcome }, value })),
    );
  }

  /** A concern of which every append was refused has none: clients may ask for any number of nodes. */
  get durations(): readonly Series<'rlog_append_duration_seconds'>[] {
    return [...this.concerns.values()]
      .filter((each) => each === this.usual || each.durations.count > 0)
      .map(({ w, durations: value }) => ({ labels: { w }, value }));
  }

  private concernOf(writeConcern: WriteConcern): ConcernCounts {
    const named = typeof writeConcern === 'number' && writeConcern > NAMED_W_MAX ? NAMED_W_MAX + 1 : writeConcern;
    const known = this.concerns.get(named);
    if (known !== undefined) return known;
    const w = named === NAMED_W_MAX + 1 ? MORE : String(named);
    const counts = { w, outcomes: new Map<string, number>(), durations: new Distribution(DURATIONS_S) };
    this.concerns.set(named, counts);
    return counts;
  }
}

/** The name of the problem where the outcome has one. */
function nameOf(answer: AppendAnswer): string {
  if ('problem' in answer) return answer.problem;
  return answer.outcome === 'acknowledged' && answer.repeated ? 'repeated' : answer.outcome;
}
