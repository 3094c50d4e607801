/**
 * Stops zod from compiling schemas to code. The page's content security policy forbids `eval`, and even a
 * failed attempt counts as a violation. This module must be imported before any module that creates a schema.
 */
import { config } from 'zod';

config({ jitless: true });
