/** Jest's Node environment, without two costs that take more time than most of the tests themselves. */
const vm = require('node:vm');
const { TestEnvironment } = require('jest-environment-node');

// Each read of a global passes an interceptor and a proxy, whereas a constant of the context is read directly.
// A test cannot replace these globals, so timers, Date and fetch are not among them.
const DECLARE_GLOBALS = new vm.Script(`const {
  Array, ArrayBuffer, BigInt, Boolean, Buffer, DataView, Error, Float64Array, Int32Array, JSON, Map, Math, Number,
  Object, Promise, Reflect, RegExp, Set, String, Symbol, Uint8Array, Uint16Array, Uint32Array, WeakMap, WeakSet,
} = globalThis;`);

// Jest compiles every module again for each test file. A script shares its bytecode between contexts, but no state.
const scripts = new Map();
const { compileFunction } = vm;
vm.compileFunction = (code, parameters, options) => {
  if (options?.parsingContext === undefined) return compileFunction(code, parameters, options);
  const { filename, parsingContext } = options;
  const source = `(function (${parameters}) {\n${code}\n})`;
  if (scripts.get(filename)?.source !== source)
    scripts.set(filename, { source, script: new vm.Script(source, { filename, lineOffset: -1 }) });
  return scripts.get(filename).script.runInContext(parsingContext);
};

module.exports = class extends TestEnvironment {
  async setup() {
    await super.setup();
    DECLARE_GLOBALS.runInContext(this.context);
  }
};
