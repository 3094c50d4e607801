/**
 * Defines how a route is described for `GET /openapi.json`. The schemas of a request are those that
 * validate it.
 *
 * The common part is left out of a description: the responses that every route can give (400 for an unknown
 * parameter, 401, 403, 421, 500) and the headers that every response has.
 */
import type { z } from 'zod';
import type { ProblemKind } from '../problem-kinds';

/** Schemas by media type. The schema for `application/x-ndjson` is that of one line. */
export type Contents = Readonly<Record<string, z.ZodType>>;

/** A response that is not a problem. */
export interface DescribedResponse {
  readonly description: string;
  /** A response without `content` has no body. */
  readonly content?: Contents;
  /** What each header says, by its name. */
  readonly headers?: Readonly<Record<string, string>>;
}

/** A route: what it does, takes and answers. */
export interface Operation {
  /** A few words, as in a table of contents. */
  readonly summary: string;
  /** Sentences in CommonMark. */
  readonly description?: string;
  /** The parameters in the path, each with a description. */
  readonly path?: z.ZodObject;
  readonly query?: z.ZodObject;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Contents;
  /** By status. */
  readonly responses: Readonly<Record<number, DescribedResponse>>;
  /** The problems that it can answer, beside the common ones. */
  readonly problems?: readonly ProblemKind[];
}

/** Descriptions by method and path, as the router has them: `GET /messages/:seq`. */
export type Operations = Readonly<Record<string, Operation>>;

/** Describes a response whose body is one JSON value. */
export function jsonResponse(description: string, schema: z.ZodType): DescribedResponse {
  return { description, content: { 'application/json': schema } };
}
