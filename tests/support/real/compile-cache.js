/**
 * Preloaded into a node, it takes the bytecode of the startup modules from the file RLOG_TEST_COMPILE_CACHE,
 * which halves the CPU time of loading them. Node 20 has no NODE_COMPILE_CACHE.
 *
 * Only the global setup writes that file, by starting each program with RLOG_TEST_FILL_CACHE=1.
 */
const { createHash } = require('node:crypto');
const { existsSync, readFileSync, writeFileSync } = require('node:fs');
const Module = require('node:module');
const { dirname } = require('node:path');
const { deserialize, serialize } = require('node:v8');
const { Script } = require('node:vm');

const file = process.env.RLOG_TEST_COMPILE_CACHE;
const isFilling = process.env.RLOG_TEST_FILL_CACHE === '1';
const bytecodes = existsSync(file) ? deserialize(readFileSync(file)) : new Map();
const scripts = new Map();

const compile = Module.prototype._compile;
Module.prototype._compile = function (source, filename, format) {
  // V8 itself compares only the length of the source.
  const key = createHash('sha1').update(filename).update(source).digest('hex');
  const cachedData = bytecodes.get(key);
  if (format === 'module' || (!isFilling && cachedData === undefined))
    return compile.call(this, source, filename, format);
  const script = new Script(Module.wrap(source), { filename, cachedData });
  if (isFilling) scripts.set(key, script);
  const { exports } = this;
  const parameters = [exports, Module.createRequire(filename), this, filename, dirname(filename)];
  return script.runInThisContext().apply(exports, parameters);
};

if (isFilling)
  process.on('exit', () => {
    for (const [key, script] of scripts) bytecodes.set(key, script.createCachedData());
    writeFileSync(file, serialize(bytecodes));
  });
else
  setImmediate(() => {
    Module.prototype._compile = compile;
    bytecodes.clear();
  });
