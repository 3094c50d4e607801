/**
 * Lists the operations in the order of the OpenAPI document, grouped by tag, each with an example request.
 *
 * If they are sent in this order, the examples succeed at every node of a fresh `npm start` and leave the
 * cluster intact. An entry is appended before any example reads it. If an example removes or stops a node,
 * the next example brings that node back. No example deletes an entry. tests/integration/api-examples.test.ts
 * sends the examples.
 */

export interface Example {
  /** The values of the path and query parameters, by name. */
  readonly parameters?: Readonly<Record<string, string | number>>;
  readonly json?: object;
  /** The lines of an NDJSON body. */
  readonly lines?: readonly object[];
}

interface Section {
  readonly name: string;
  readonly description: string;
  /**
   * The examples by route, such as `GET /messages/:seq`. A node's document has only the routes that the node
   * serves.
   */
  readonly examples: Readonly<Record<string, Example>>;
}

const EXAMPLE_APPEND = { message: 'Hello', stream: 'greetings', type: 'Greeted' };

const LINES = [EXAMPLE_APPEND, { ...EXAMPLE_APPEND, message: 'Hello again' }];
const MEMBER = { id: 'secondary-2' };
const TRANSFER = { to: 'master' };
const FAULTS = { delayMs: 0 };
const MASTER = { node: 'master' };
const SECONDARY = { node: 'secondary-1' };

export const SECTIONS: readonly Section[] = [
  {
    name: 'Append and read',
    description: 'Append first: the other examples read that entry.',
    examples: {
      'POST /messages': { json: EXAMPLE_APPEND, lines: LINES },
      'GET /messages': { parameters: { limit: 100 } },
      'GET /messages/:seq': { parameters: { seq: 1 } },
      'GET /stream-pages': { parameters: { stream: 'greetings' } },
      'GET /streams': {},
      'GET /streams/:name': { parameters: { name: 'greetings' } },
      'GET /messages/:seq/replication': { parameters: { seq: 1 } },
      'GET /messages/:seq/history': { parameters: { seq: 1 } },
    },
  },
  {
    name: 'Consumers',
    description: 'Positions and lag, and leases for standby instances.',
    examples: {
      'GET /consumers': {},
      'PUT /leases/:name': { parameters: { name: 'example' }, json: { holder: 'instance-1', mode: 'take' } },
      'DELETE /leases/:name': { parameters: { name: 'example', holder: 'instance-1' } },
    },
  },
  {
    name: 'Monitoring',
    description: 'Health, probes and metrics.',
    examples: { 'GET /health': {}, 'GET /livez': {}, 'GET /readyz': {}, 'GET /metrics': {}, 'GET /state': {} },
  },
  {
    name: 'Maintenance',
    description: 'Backups, trims and erasures.',
    examples: {
      'GET /backup': {},
      'POST /log/trim': { json: { before: 1 } },
      'POST /log/erase': { json: { stream: 'greetings', notice: 'forgotten', dryRun: true } },
      'GET /log/erase': {},
    },
  },
  {
    name: 'Members',
    description: 'The examples remove `secondary-2` and add it again.',
    examples: {
      'GET /members/:id': { parameters: { id: 'secondary-1' } },
      'DELETE /members/:id': { parameters: MEMBER },
      'POST /members': { json: MEMBER },
      'GET /members': {},
      'GET /members/what-if': { parameters: { lose: 'secondary-1' } },
      'POST /members/transfer': { json: TRANSFER },
      'GET /members/force': {},
      'POST /members/force': { json: { log: 'new', dryRun: true } },
    },
  },
  {
    name: 'Fault injection',
    description: 'Needs `FAULT_INJECTION=true`.',
    examples: { 'GET /faults': {}, 'PUT /faults': { json: FAULTS } },
  },
  {
    name: 'Documentation',
    description: 'The API describes itself.',
    examples: {
      'GET /': {},
      'GET /problems': {},
      'GET /problems/:name': { parameters: { name: 'no-quorum' } },
      'GET /openapi.json': {},
      'GET /docs': {},
      'GET /assets/:name': { parameters: { name: 'api-docs.css' } },
    },
  },
  {
    name: 'Other nodes',
    description: 'For pages that may call only this node. The examples remove, add, stop and start `secondary-2`.',
    examples: {
      'POST /nodes/:node/messages': { parameters: MASTER, json: EXAMPLE_APPEND },
      'GET /nodes/:node/messages': { parameters: SECONDARY },
      'GET /nodes/:node/messages/:seq': { parameters: { ...SECONDARY, seq: 1 } },
      'GET /nodes/:node/streams': { parameters: SECONDARY },
      'GET /nodes/:node/consumers': { parameters: MASTER },
      'GET /nodes/:node/streams/:name': { parameters: { ...SECONDARY, name: 'greetings' } },
      'GET /nodes/:node/messages/:seq/replication': { parameters: { ...MASTER, seq: 1 } },
      'GET /nodes/:node/messages/:seq/history': { parameters: { ...MASTER, seq: 1 } },
      'GET /nodes/:node/health': { parameters: SECONDARY },
      'GET /nodes/:node/backup': { parameters: SECONDARY },
      'GET /nodes/:node/faults': { parameters: SECONDARY },
      'PUT /nodes/:node/faults': { parameters: SECONDARY, json: FAULTS },
      'GET /nodes/:node/members/what-if': { parameters: { ...MASTER, lose: 'secondary-1' } },
      'DELETE /nodes/:node/members/:id': { parameters: { ...MASTER, ...MEMBER } },
      'POST /nodes/:node/members': { parameters: MASTER, json: MEMBER },
      'POST /nodes/:node/members/transfer': { parameters: MASTER, json: TRANSFER },
      'POST /nodes/:node/stop': { parameters: { node: 'secondary-2' }, json: {} },
      'POST /nodes/:node/start': { parameters: { node: 'secondary-2' }, json: {} },
      'POST /nodes/:node/pause': { parameters: { node: 'secondary-2' }, json: {} },
      'POST /nodes/:node/resume': { parameters: { node: 'secondary-2' }, json: {} },
    },
  },
];
