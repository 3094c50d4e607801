/** The text of docs/reference/logs.md, from the catalogue of log events. */
import { LOG_EVENTS } from '#protocol/log-events';

/** Whether the event's name has every longer word of its message. */
function repeatsName(event: string, message: string): boolean {
  return (message.match(/[a-z]{4,}/gi) ?? []).every((word) => event.includes(word));
}

/** A list item, wrapped at 100 columns. */
function itemOf(event: string, message: string): string {
  const item = repeatsName(event, message) ? `* \`${event}\`` : `* \`${event}\`: ${message}`;
  return `${item.replace(/^(?=.{101})(.{1,100}) /, '$1\n  ')}\n`;
}

export function logsPage(): string {
  const events = Object.entries(LOG_EVENTS).sort(([a], [b]) => (a < b ? -1 : 1));
  return `# Log events

A node writes JSON lines to stdout, or formatted text if stdout is a terminal. Every line has
\`level\`, \`time\`, \`node\`, \`role\`, \`event\` and \`msg\`, plus fields such as \`epoch\`, \`seq\` and \`peer\`.
Match on \`event\`, which is stable; \`msg\` may change. Clients' messages are never logged at \`info\` or
above.

\`info\` marks a state transition, \`warn\` a problem that the node handles, \`error\` one that needs an
operator, and \`fatal\` an exit. \`LOG_LEVEL\` sets the threshold. A condition is logged when it
changes.

\`npm run reference\` generates this page.

## Replication

With \`LOG_REPLICATION=true\`, a node logs each step of an append at \`info\`, as the
\`replication.*\` events below. \`npm start\` and Compose set it; the default is off.

| Node | Steps | Further fields |
| --- | --- | --- |
| Master | \`appended\`, \`published\`, \`acknowledged\`, \`answered\` | \`peer\`, \`w\` and \`acks\`. \`repeated\` marks an entry that was already in the log. \`outcome\` appears if the write concern was not met. |
| Secondary | \`received\` or \`redelivered\`, then \`stored\`, \`duplicate\` or \`gap\` | \`fetched\`, if the entries did not come through its queue |
| Secondary | \`*-injected\`, for each [injected fault](../http-api.md#get-faults-put-faults) | \`delayMs\` |

A line is about the entry \`seq\`, or about the entries from \`first\` to \`seq\`. In a \`gap\` line, these are
the missing entries.

If a step occurs more than 30 times in a second for one peer, the node stops writing these lines until the
load falls. It writes one \`replication.summary\` a second instead, whose \`counts\` say how often each step
occurred.

## Events

An event's message is listed where it says more than the name.

${events.map(([event, message]) => itemOf(event, message)).join('')}`;
}
