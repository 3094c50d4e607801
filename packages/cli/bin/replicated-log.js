#!/usr/bin/env node
/** Runs `rlog up`. This is the `bin` entry of `replicated-log`. */
process.argv.splice(2, 0, 'up');
require('./rlog.js');
