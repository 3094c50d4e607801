/**
 * Declares the part of koa-bodyparser that this project uses. The package has no types, and those on npm
 * would install a second set of types for Koa.
 */
declare module 'koa-bodyparser' {
  import type { Middleware } from 'koa';

  interface Options {
    readonly enableTypes?: readonly string[];
    readonly detectJSON?: () => boolean;
    /** The size limit of a JSON body, as a number of bytes or with a unit. */
    readonly jsonLimit?: string;
    readonly strict?: boolean;
  }

  export default function bodyParser(options?: Options): Middleware;
}
