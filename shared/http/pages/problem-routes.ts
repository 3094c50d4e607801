/**
 * Serves the explanations of problems. `GET /problems/<name>`, the URI in a problem's `type`, explains one
 * kind, and `GET /problems` lists all kinds. A browser gets a page, and other clients get JSON.
 */
import type Router from '@koa/router';
import { basePathOf } from '../base-path';
import { sendProblem } from '../problem';
import { PROBLEM_KINDS, PROBLEM_ROWS, type ProblemRow } from '../problem-kinds';
import { html, prefersHtml, sendJson, sendPage } from './html';

/** The `stored` text of the kinds that have none in problem-kinds.ts. */
const NOTHING_STORED = 'Nothing is stored or changed.';

/** A problem, as `GET /problems/<name>` shows it. */
interface Explanation extends Required<ProblemRow> {
  readonly type: string;
}

export function addProblemRoutes(router: Router): void {
  router.get('/problems', (ctx) => {
    if (prefersHtml(ctx)) sendPage(ctx, 'Problems', listOf(EXPLANATIONS, basePathOf(ctx)));
    else sendJson(ctx, EXPLANATIONS);
  });
  router.get('/problems/:name', (ctx) => {
    const problem = EXPLANATIONS.find(({ name }) => name === ctx.params.name);
    if (problem === undefined) {
      const detail = `no problem has the name ${ctx.params.name}; ${basePathOf(ctx)}/problems lists all of them`;
      sendProblem(ctx, { kind: PROBLEM_KINDS.notFound, detail });
    } else if (prefersHtml(ctx)) sendPage(ctx, problem.title, explain(problem, basePathOf(ctx)));
    else sendJson(ctx, problem);
  });
}

const EXPLANATIONS: readonly Explanation[] = PROBLEM_ROWS.map((row) => ({
  type: `/problems/${row.name}`,
  stored: NOTHING_STORED,
  ...row,
}));

function listOf(problems: readonly Explanation[], basePath: string) {
  const rows = problems.map(
    ({ type, status, name, title }) =>
      html`<tr><td>${status}</td><td><a href="${basePath}${type}">${name}</a></td><td>${title}</td></tr>`,
  );
  return html`<table><tr><th>status</th><th>name</th><th>title</th></tr>
${rows}
</table>`;
}

function explain({ type, status, meaning, stored, remedy }: Explanation, basePath: string) {
  return html`<p><code>${status} ${type}</code></p>
<h2>What it means</h2><p>${meaning}</p>
<h2>Is anything stored?</h2><p>${stored}</p>
<h2>What to do</h2><p>${remedy}</p>
<p><a href="${basePath}/problems">All problems</a></p>`;
}
