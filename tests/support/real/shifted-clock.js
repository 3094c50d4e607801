/** Preloaded into a node: shifts `Date.now()` by the milliseconds in the file that CLOCK_SHIFT names. */
const { readFileSync } = require('node:fs');

const { now } = Date;
Date.now = () => now() + Number(readFileSync(process.env.CLOCK_SHIFT, 'utf8'));
