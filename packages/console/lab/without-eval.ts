/**
 * Tells zod to compile nothing: the page's policy forbids it, and a try alone counts as a violation.
 * It has to be imported before every module that makes a schema.
 */
import { config } from 'zod';

config({ jitless: true });
