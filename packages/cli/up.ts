#!/usr/bin/env node
/** Runs `rlog up`. This entry point keeps the released path dist/services/cli/up.js working. */
import { become, PROGRAMS } from './programs';

const program = PROGRAMS.get('up');
if (program !== undefined) become(program, process.argv.slice(2));
