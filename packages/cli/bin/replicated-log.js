#!/usr/bin/env node
/** The `bin` entry of `replicated-log`, which is `rlog up`. */
process.argv.splice(2, 0, 'up');
require('./rlog.js');
