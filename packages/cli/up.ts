#!/usr/bin/env node
/** `rlog up` as a program of its own, for the released path dist/services/cli/up.js. */
import { become, PROGRAMS } from './programs';

const program = PROGRAMS.get('up');
if (program !== undefined) become(program, process.argv.slice(2));
