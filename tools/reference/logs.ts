/** The text of docs/reference/logs.md, from the catalogue of log events. */
import { LOG_EVENTS } from '#protocol/log-events';
import { tableOf } from './table';

export function logsPage(): string {
  const rows = Object.entries(LOG_EVENTS).map(([event, message]) => [`\`${event}\``, message]);
  return `# Log events

A node writes JSON lines to stdout, or formatted text if stdout is a terminal. Every line has
\`level\`, \`time\`, \`node\`, \`role\`, \`event\` and \`msg\`, plus fields such as \`epoch\`, \`seq\` and \`peer\`.
Match on \`event\`, which is stable; \`msg\` may change. Clients' messages are never logged at \`info\` or
above.

\`info\` marks a state transition, \`warn\` a problem that the node handles, \`error\` one that needs an
operator, and \`fatal\` an exit. \`LOG_LEVEL\` sets the threshold. A condition is logged when it
changes.

\`npm run reference\` generates this page.

${tableOf(['event', 'message'], rows)}`;
}
