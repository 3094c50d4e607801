#!/usr/bin/env node
/** The process of `npx replicated-log`, which is `rlog up`. */
import { become, PROGRAMS } from './programs';

const program = PROGRAMS.get('up');
if (program !== undefined) become(program, process.argv.slice(2));
