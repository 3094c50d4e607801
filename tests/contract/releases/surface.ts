/** Lists every name that programs, stored data and links rely on (docs/compatibility.md), one per line. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { RULE_IDS } from '#console/lab/cluster/rules';
import { SCENES } from '#console/lab/scenes/all';
import { openApiDocument } from '#http/openapi/document';
import { PROBLEM_KINDS } from '#http/problem-kinds';
import { MASTER_FIELDS } from '#master/config';
import { masterOperations } from '#master/http/openapi/operations';
import { METRICS } from '#node/metrics/catalogue';
import { EXIT } from '#process/exit-codes';
import { LOG_EVENTS } from '#protocol/log-events';
import { SECONDARY_FIELDS } from '#secondary/config';
import { SECONDARY_OPERATIONS } from '#secondary/http/operations';
import { SCHEDULES } from '#simulator/nemesis/profile';
import { commandSurface } from './surface/commands';
import { httpSurface } from './surface/http';
import { jsonOutput } from './surface/json-output';
import { logFields } from './surface/log-fields';
import { packageExports } from './surface/package-exports';
import { ROOT, Source } from './surface/source';
import { under } from './surface/under';
import { writtenJson } from './surface/written-json';

export async function publicSurface(): Promise<string[]> {
  const manifest = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));
  const source = new Source();
  const lines = [
    ...['scripts', 'bin', 'exports'].flatMap((key) => under(`package ${key}`, Object.keys(manifest[key]))),
    ...under('setting master', Object.keys(MASTER_FIELDS)),
    ...under('setting secondary', Object.keys(SECONDARY_FIELDS)),
    ...under('event', Object.keys(LOG_EVENTS)),
    ...Object.entries(EXIT).map(([name, code]) => `exit ${name} ${code}`),
    ...Object.values(PROBLEM_KINDS).map(({ name, status }) => `problem ${name} ${status}`),
    ...Object.entries(METRICS).flatMap(([name, metric]) =>
      under(`metric ${name}`, [metric.type, ...('labels' in metric ? metric.labels : [])]),
    ),
    ...under('http master', httpSurface(openApiDocument('master', masterOperations('rlog')))),
    ...under('http secondary', httpSurface(openApiDocument('secondary', SECONDARY_OPERATIONS))),
    ...packageExports(source),
    ...(await commandSurface()),
    ...under('rlog', jsonOutput(source)),
    ...under('event', logFields(source)),
    ...writtenJson(source),
    ...SCENES.map(({ id }) => `lab scene ${id}`),
    ...under('lab rule', RULE_IDS),
    ...under('lab schedule', SCHEDULES),
  ];
  return [...new Set(lines)].sort();
}
