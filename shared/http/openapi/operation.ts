/**
 * Defines how a route is described for `GET /openapi.json`. A description uses the same zod schemas that
 * validate the route's requests.
 *
 * A description omits the responses that all routes share (400 for an unknown parameter, 401, 403, 421, 500),
 * which document.ts adds. It also omits the headers that every response has.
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
  /** The description of each response header, by its name. */
  readonly headers?: Readonly<Record<string, string>>;
}

/** The description of one route. */
export interface Operation {
  /** A few words, as in a table of contents. */
  readonly summary: string;
  /** Sentences in CommonMark. */
  readonly description?: string;
  /** The parameters in the path, each with a description. */
  readonly path?: z.ZodObject;
  readonly query?: z.ZodObject;
  /** The description of each request header, by its name. */
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Contents;
  /** The responses that are not problems, by status. */
  readonly responses: Readonly<Record<number, DescribedResponse>>;
  /** The problems with which the route can answer, in addition to those of all routes. */
  readonly problems?: readonly ProblemKind[];
}

/** The descriptions of routes, by method and path in the router's syntax, such as `GET /messages/:seq`. */
export type Operations = Readonly<Record<string, Operation>>;

/** Describes a response whose body is one JSON value. */
export function jsonResponse(description: string, schema: z.ZodType): DescribedResponse {
  return { description, content: { 'application/json': schema } };
}
