/**
 * Compares the responses of an app with the OpenAPI document that it serves: the status, the media type and
 * every member of the body must be in it.
 */
import type Router from '@koa/router';
import type Koa from 'koa';
import type { Context } from 'koa';
import { z } from 'zod';
import type { OpenApiDocument } from '#http/openapi/document';
import { routesOf } from '#http/pages/document-routes';
import { textResponseOf } from '#http/text-response';

/** Where a route, and its responses, are described. */
export const WHERE =
  'describe it in services/master/http/openapi/operations.ts, services/secondary/http/operations.ts, or the schema that they name';

interface Asked {
  readonly method?: string;
  readonly path: string;
}

interface Answered {
  readonly status: number;
  readonly headers: Readonly<Record<string, unknown>>;
  readonly text: string;
}

type Schema = Readonly<Record<string, unknown>>;
type Contents = Readonly<Record<string, { readonly schema: Schema; readonly 'x-itemSchema'?: Schema }>>;
type Responses = Readonly<Record<string, { readonly content?: Contents }>>;

/** The router of an app; Koa keeps it with its middleware. */
export function routerOf(app: Koa): Router {
  const routes = app.middleware.find((middleware) => 'router' in middleware) as
    | { readonly router?: Router }
    | undefined;
  if (routes?.router === undefined) throw new Error('the app has no router');
  return routes.router;
}

const known = new Map<string, Description>();

/** The description that an app serves; null: it serves none. */
export function descriptionOf(app: Koa): Description | null {
  const router = routerOf(app);
  const layer = router.stack.find(({ path }) => path === '/openapi.json');
  if (layer === undefined) return null;
  const key = routesOf(router).join();
  const description = known.get(key) ?? new Description(documentFrom(layer));
  known.set(key, description);
  return description;
}

function documentFrom({ stack }: Router['stack'][number]): OpenApiDocument {
  const ctx = { state: {}, protocol: 'http', req: { headers: { host: 'localhost' } } } as Context;
  void stack[0]?.(ctx as never, async () => undefined);
  return JSON.parse(textResponseOf(ctx)?.text ?? '') as OpenApiDocument;
}

/** A document that responses can be compared with. */
export class Description {
  private readonly parsers = new Map<unknown, z.ZodType>();

  constructor(readonly document: OpenApiDocument) {}

  /** Throws an `Error` that says what is not described, and where to describe it. */
  check({ method = 'GET', path }: Asked, { status, headers, text }: Answered): void {
    const what = `${method} ${path} answered ${status}`;
    const mediaType = String(headers['content-type'] ?? '').split(';')[0] ?? '';
    const responses = this.responsesOf(method === 'HEAD' ? 'GET' : method, path);
    if (responses === null) {
      if (mediaType === PROBLEM) this.checkProblem(what, text, null);
      else if (method !== 'OPTIONS') throw new Error(`${what}, and is no route of the document: ${WHERE}`);
      return;
    }
    const response = responses[status];
    if (response === undefined) throw new Error(`${what}, which is not described: ${WHERE}`);
    if (text === '' || method === 'HEAD') return;
    const content = response.content?.[mediaType];
    if (content === undefined) throw new Error(`${what} as "${mediaType}", which is not described: ${WHERE}`);
    if (mediaType === PROBLEM) this.checkProblem(what, text, JSON.stringify(content.schema));
    else if (content['x-itemSchema'] !== undefined) this.checkLines(what, text, content['x-itemSchema']);
    else if (mediaType === 'application/json') this.checkValue(what, JSON.parse(text), content.schema);
  }

  /** Null: the document has no such operation. */
  private responsesOf(method: string, path: string): Responses | null {
    const [plain = ''] = path.split('?');
    const templates = Object.keys(this.document.paths).sort((a, b) => a.split('{').length - b.split('{').length);
    const isHere = (template: string) =>
      new RegExp(`^${template.replaceAll('.', '\\.').replace(/\{\w+\}/g, '[^/]+')}/?$`, 'i').test(plain);
    const operation = templates
      .filter(isHere)
      .map((template) => this.document.paths[template]?.[method.toLowerCase()])
      .find((found) => found !== undefined);
    return operation === undefined ? null : (operation.responses as Responses);
  }

  private checkLines(what: string, text: string, schema: Schema): void {
    for (const line of text.split('\n').filter((each) => each !== '')) {
      const value = JSON.parse(line) as { readonly type?: unknown };
      if (String(value.type).startsWith('/problems/')) this.checkProblem(what, line, null);
      else this.checkValue(what, value, schema);
    }
  }

  /** @param listed the problems that are described for the status; null: any */
  private checkProblem(what: string, text: string, listed: string | null): void {
    const value = JSON.parse(text) as { readonly type?: string };
    const name = `problem.${value.type?.replace('/problems/', '')}`;
    const schema = this.document.components.schemas[name];
    if (schema === undefined || listed?.includes(`/${name}"`) === false)
      throw new Error(`${what} with the problem ${value.type}, which is not described: ${WHERE}`);
    this.checkValue(what, value, schema, 'shared/http/openapi/problem-schemas.ts has the members of problems');
  }

  private checkValue(what: string, value: unknown, schema: Schema, where = WHERE): void {
    const read = this.parserOf(schema).safeParse(value);
    if (!read.success)
      throw new Error(`${what}, which does not fit the document: ${faultsIn(read.error.issues).join('; ')}\n${where}`);
  }

  private parserOf(schema: Schema): z.ZodType {
    const parser = this.parsers.get(schema) ?? this.parserFrom(schema);
    this.parsers.set(schema, parser);
    return parser;
  }

  private parserFrom(schema: Schema): z.ZodType {
    const whole = JSON.stringify({ ...schema, $defs: this.componentsIn(schema) });
    return z.fromJSONSchema(JSON.parse(whole.replaceAll('#/components/schemas/', '#/$defs/'), closed));
  }

  /** Collects the components that a schema refers to. Converting all of them for each schema is slow. */
  private componentsIn(schema: unknown, found: Record<string, unknown> = {}): Record<string, unknown> {
    for (const [, name] of JSON.stringify(schema).matchAll(/"#\/components\/schemas\/([^"]+)"/g)) {
      if (name in found) continue;
      found[name] = this.document.components.schemas[name];
      this.componentsIn(found[name], found);
    }
    return found;
  }
}

const PROBLEM = 'application/problem+json';

/** The document leaves room for the members and values of later releases. This release must list its own. */
function closed(_: string, part: Schema | null): unknown {
  if (part?.type === 'object') return { additionalProperties: false, ...part };
  const [known, other] = (part?.anyOf ?? []) as readonly Schema[];
  return known?.enum !== undefined && known.type === other?.type ? known : part;
}

/** Of a choice between schemas, the faults with the one that fits best. */
function faultsIn(issues: readonly z.core.$ZodIssue[]): readonly string[] {
  return issues.flatMap((issue) => {
    if (issue.code !== 'invalid_union') return [`${issue.path.join('.')}: ${issue.message}`];
    const [best = []] = issue.errors.map(faultsIn).sort((a, b) => a.length - b.length);
    return best.length === 0 ? [issue.message] : best;
  });
}
