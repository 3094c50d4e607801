/**
 * Counts appends by write concern and outcome, and measures how long they take. The lines of a request that
 * share an answer are counted in one call. A call costs two lookups and a few additions.
 */
import type { Series } from '#node/metrics/catalogue';
import { Distribution, DURATIONS_S } from '#process/distribution';
import type { WriteConcern } from '#protocol/write-concern';
import type { AppendAnswer } from '../core/events';

/**
 * The highest numeric write concern that has its own series. Clients may ask for any number, so all higher
 * numbers share one series. Few logs have that many nodes.
 */
const NAMED_W_MAX = 9;
const MORE = `${NAMED_W_MAX + 1}+`;

/** A number of appends that share one answer. */
export interface MeasuredAppends {
  /** The write concern as it was requested, so `majority` and `all` are not resolved to a number. */
  readonly writeConcern: WriteConcern;
  /** The monotonic time at which the appends arrived, in milliseconds. */
  readonly startedAt: number;
  readonly count: number;
}

interface ConcernCounts {
  readonly w: string;
  readonly outcomes: Map<string, number>;
  /** The durations of the appends, in seconds. */
  readonly durations: Distribution;
}

/** Measures the appends since this node last took the master's role. */
export class AppendMeter {
  private readonly concerns = new Map<WriteConcern, ConcernCounts>();
  private readonly defaultConcern: ConcernCounts;

  /** @param defaultConcern the default write concern, which has a series even before the first append */
  constructor(defaultConcern: WriteConcern) {
    this.defaultConcern = this.concernOf(defaultConcern);
    this.defaultConcern.outcomes.set('acknowledged', 0);
  }

  /**
   * Counts appends that have been answered. Their duration is measured only if they waited for a write
   * concern.
   */
  ended({ writeConcern, startedAt, count }: MeasuredAppends, answer: AppendAnswer): void {
    const { outcomes, durations } = this.concernOf(writeConcern);
    const outcome = nameOf(answer);
    outcomes.set(outcome, (outcomes.get(outcome) ?? 0) + count);
    if ('acks' in answer) durations.observe((performance.now() - startedAt) / 1000, count);
  }

  /** Counts appends whose client disconnected before the answer. */
  left({ writeConcern, count }: MeasuredAppends): void {
    const { outcomes } = this.concernOf(writeConcern);
    outcomes.set('client-left', (outcomes.get('client-left') ?? 0) + count);
  }

  get totals(): readonly Series<'rlog_appends_total'>[] {
    return [...this.concerns.values()].flatMap(({ w, outcomes }) =>
      [...outcomes].map(([outcome, value]) => ({ labels: { w, outcome }, value })),
    );
  }

  /**
   * The durations by write concern. Apart from the default, a concern without a measured append has no
   * series, because clients may ask for any number of nodes.
   */
  get durations(): readonly Series<'rlog_append_duration_seconds'>[] {
    return [...this.concerns.values()]
      .filter((each) => each === this.defaultConcern || each.durations.count > 0)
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

/**
 * Returns the `outcome` label for an answer: the name of its problem, `repeated` for a retry, or else its
 * outcome.
 */
function nameOf(answer: AppendAnswer): string {
  if ('problem' in answer) return answer.problem;
  return answer.outcome === 'acknowledged' && answer.repeated ? 'repeated' : answer.outcome;
}
