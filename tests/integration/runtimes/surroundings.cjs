/**
 * Preloaded before the tour. It sets up what SURROUNDINGS names, and at exit prints how the requests
 * were sent.
 */
const { subscribe } = require('node:diagnostics_channel');
const { createRequire } = require('node:module');

const installed = (name) => createRequire(`${process.env.RLOG_TEST_RUNTIMES}/`)(name);
const report = { transports: new Set() };

const SET_UP = {
  'touched-fetch': () => new Response(),
  'fake-timers': () => require('node:test').mock.timers.enable(),
  'patched-fetch': () => {
    const { fetch } = globalThis;
    globalThis.fetch = (...given) => fetch(...given);
  },
  dispatcher: () => {
    const { Agent, setGlobalDispatcher } = require('undici');
    setGlobalDispatcher(new Agent({ connections: 16 }));
  },
  traced: () => {
    const { SimpleSpanProcessor, TracerProvider } = installed('@opentelemetry/sdk-trace');
    const { HttpInstrumentation } = installed('@opentelemetry/instrumentation-http');
    const { UndiciInstrumentation } = installed('@opentelemetry/instrumentation-undici');
    report.traced = new Set();
    const exporter = {
      export(spans, done) {
        for (const { name } of spans) report.traced.add(name);
        done({ code: 0 });
      },
    };
    const provider = new TracerProvider({ spanProcessors: [new SimpleSpanProcessor({ exporter })] });
    for (const each of [new HttpInstrumentation(), new UndiciInstrumentation()]) each.setTracerProvider(provider);
    require('node:http');
  },
};

for (const name of process.env.SURROUNDINGS.split(' ')) SET_UP[name]();
subscribe('http.client.request.start', () => report.transports.add('node:http'));
subscribe('undici:request:create', () => report.transports.add('undici'));
process.on('exit', () => {
  const text = JSON.stringify(report, (_, value) => (value instanceof Set ? [...value].sort() : value));
  process.stdout.write(`${text}\n`);
});
