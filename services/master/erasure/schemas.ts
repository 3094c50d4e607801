/** Describes the responses of `/log/erase`. */
import { z } from 'zod';
import { ERASURE_COUNT_FIELDS, ERASURE_STATE_FIELDS } from '#http/openapi/erasure-fields';
import type { Described } from '#http/openapi/schemas';

export const ERASURE_COUNT = z.strictObject(ERASURE_COUNT_FIELDS);
export const ERASURE_STATE = z.strictObject(ERASURE_STATE_FIELDS);

/** The answer to `POST /log/erase`. In that of a dry run, the state is that of the earlier erasures. */
export const ERASED = ERASURE_STATE.extend(ERASURE_COUNT_FIELDS);

export type ErasureCount = Described<typeof ERASURE_COUNT>;
