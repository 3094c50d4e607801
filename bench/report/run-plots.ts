/** Collects the plots of a run. */
import { budgetPlot } from './budget';
import { nameOf, type Plot, plotsOf } from './plot';
import type { Run } from './report';

/** Every plot of a run, by the name of its file. */
export function allPlots({ series, budgets }: Run, saved: Run | null): (readonly [string, Plot])[] {
  const budget = budgets === undefined ? [] : [budgetPlot(budgets, saved?.budgets)];
  return [...plotsOf(series), ...budget.map((plot) => [nameOf(plot.title), plot] as const)];
}
