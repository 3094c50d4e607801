// The import and purity rules. Those that need types are in .oxlintrc.json.
// Import direction: tests, tools → packages → services → shared → shared/protocol. services/node is common to both
// roles; services/promotable puts them into one process; services/main has the entry points. A core/ and
// shared/protocol are pure.
// A later block replaces a rule's options; tests/unit/tools/lint.test.ts checks that each still applies.
import { builtinModules } from 'node:module';
import tseslint from 'typescript-eslint';

const PURE = ['services/*/core/**/*.ts', 'shared/protocol/**/*.ts'];
/** What the lab runs in a browser. */
const SIMULATOR = 'packages/simulator/**/*.ts';
const SHARED = ['protocol', 'storage', 'amqp', 'http', 'process'];

const impure = {
  globals: [
    'process',
    'Buffer',
    'setTimeout',
    'setInterval',
    'setImmediate',
    'queueMicrotask',
    'performance',
    'console',
    'crypto',
    'fetch',
    'require',
    'globalThis',
  ].map((name) => ({ name, message: 'A pure place: hand it in as an argument or an event.' })),
  properties: [
    { object: 'Math', property: 'random', message: 'Random numbers are drawn at the edge and passed in.' },
    { object: 'Date', property: 'now', message: 'Time is an argument.' },
  ],
};
const loggerCalls = ['debug', 'info', 'warn', 'error', 'fatal'].map((property) => ({
  object: 'logger',
  property,
  message: 'Every line has an event: logEvent of #process/logger.',
}));

/** Rooms are named in package.json's `imports`. A path climbs one folder at most, and never out of its room. */
const climbing = { regex: '^(\\.\\./){2}', message: "Import by the room's name: package.json, imports." };
const only = (...rooms) => ({
  regex: `^#(?!(${rooms.join('|')})/)`,
  message: `This room knows ${rooms.join(', ')} only.`,
});
const no = (...rooms) => ({
  regex: `^#(${rooms.join('|')})/`,
  message: `This room knows nothing of ${rooms.join(', ')}.`,
});
const inside = { regex: '^\\.\\./', message: 'This path leaves the room.' };
const otherRoom = { regex: '^\\.\\./[^/]+/', message: 'The rooms of a core do not know each other.' };
const room = (files, ...patterns) => ({
  files: [files],
  rules: { 'no-restricted-imports': ['error', { patterns: [climbing, ...patterns] }] },
});
const packages = {
  regex: `^(node:|(${builtinModules.join('|')})$|amqplib|koa|@koa/|koa-|pino|lmdb|prom-client|@opentelemetry/)`,
  message: 'A pure place imports no I/O.',
};
/** Unlike no-restricted-imports, this also sees import() and require(). */
const unshipped = {
  selector: String.raw`:matches([source], CallExpression[callee.name='require']) > Literal[value=/^(#|(\.\.\x2f)+)(tests|tools)\x2f|^#bench/]`,
  message: 'Code that ships does not import tests, tools or benchmarks.',
};
const pageOnly = { regex: '^#(?!console/model/|protocol/consumer-input$)', message: 'The page knows the model only.' };

export default tseslint.config(
  // Tests and benchmarks have one import rule, which oxlint checks.
  { ignores: ['dist/**', 'tests/**', 'bench/**'] },
  { files: ['**/*.{ts,tsx}'], languageOptions: { parser: tseslint.parser } },
  {
    files: ['services/**/*.ts', 'shared/**/*.ts'],
    ignores: ['shared/process/logger.ts'],
    rules: { 'no-restricted-properties': ['error', ...loggerCalls] },
  },
  {
    files: ['{services,shared,packages}/**/*.{ts,tsx}'],
    rules: { 'no-restricted-syntax': ['error', unshipped] },
  },
  {
    files: [...PURE, SIMULATOR],
    rules: {
      'no-restricted-globals': ['error', ...impure.globals],
      'no-restricted-properties': ['error', ...impure.properties, ...loggerCalls],
      'no-restricted-syntax': [
        'error',
        unshipped,
        { selector: "CallExpression[callee.name='Date']", message: 'Time is an argument.' },
        { selector: "NewExpression[callee.name='Date'][arguments.length=0]", message: 'Time is an argument.' },
      ],
    },
  },
  room('**/*.{ts,tsx}'),
  room('shared/protocol/**/*.ts', packages, only('protocol')),
  room('shared/storage/**/*.ts', only('protocol', 'storage', 'process')),
  room('shared/amqp/**/*.ts', only('protocol', 'amqp', 'process')),
  room('shared/http/**/*.ts', only('protocol', 'storage', 'process', 'http')),
  room('shared/process/**/*.ts', only('protocol', 'storage', 'process')),
  room('services/**/*.ts', only(...SHARED, 'node', 'master', 'secondary', 'promotable')),
  room('services/master/**/*.ts', only(...SHARED, 'node', 'master')),
  room('services/master/broker/**/*.ts', only(...SHARED, 'node', 'master'), {
    regex: '^(#master|\\.\\.)/http/',
    message: 'The broker edge does not import the HTTP edge: move what both use out of both.',
  }),
  room('services/secondary/**/*.ts', only(...SHARED, 'node', 'secondary')),
  room('packages/**/*.{ts,tsx}', no('tests', 'bench', 'tools')),
  room('packages/console/lab/**/*.{ts,tsx}', packages, no('tests', 'bench', 'tools')),
  room(SIMULATOR, packages, no('tests', 'bench', 'tools')),
  room('tools/**/*.ts', no('tests', 'bench')),
  // It checks the settings of the nodes before it starts anything.
  room(
    'packages/launcher/**/*.ts',
    no(
      'tests',
      'bench',
      'tools',
      ...['master', 'secondary', 'promotable'].map((of) => `${of}(?!/config$)`),
      'services',
    ),
  ),
  // It hands out a client of the log that it has started.
  room('packages/testing/**/*.ts', only(...SHARED, 'launcher', 'client')),
  room('packages/demo/**/*.ts', only('process', 'launcher', 'testing')),
  room('packages/emmett/**/*.ts', only('client')),
  room('services/node/**/*.ts', only('protocol', 'storage', 'amqp', 'http', 'process', 'node'), inside),
  room('services/*/core/**/*.ts', packages, only('protocol')),
  room('services/*/core/*.ts', packages, only('protocol'), inside),
  // The client is published alone, and runs in browsers.
  room(
    'packages/client/**/*.ts',
    {
      regex: '^(?!\\./[^.]+$|\\.\\./(\\w+/)?[\\w-]+$|#process/nearest$|eventsource-parser$|node:(http|stream)$)',
      message: 'The client imports only itself, nearest.ts and eventsource-parser.',
    },
    { regex: '^node:', allowTypeImports: true, message: 'The client runs in browsers too: import types only.' },
  ),
  // Views know their source by its port alone; main.tsx chooses it.
  room('packages/console/page/**/*.{ts,tsx}', pageOnly, { regex: '/(live|lab)/', message: 'Views know no source.' }),
  room('packages/console/page/main.tsx', pageOnly),
  {
    files: ['packages/client/**/*.ts', 'packages/console/{model,page}/**/*.{ts,tsx}'],
    rules: { 'no-restricted-globals': ['error', 'process', 'Buffer', 'require'] },
  },
  // The rooms of a core are leaves: only the machine, its phases and its view know several of them.
  room('services/*/core/*/**/*.ts', packages, only('protocol'), otherRoom),
  room('services/master/core/phases/*.ts', packages, only('protocol')),
);
