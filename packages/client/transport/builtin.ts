/**
 * Returns a built-in module of Node, or undefined in a runtime that lacks it. Unlike an import, this is
 * invisible to bundlers, so the client can be bundled for browsers.
 */
export function builtin(name: string): unknown {
  try {
    return globalThis.process?.getBuiltinModule?.(name);
  } catch {
    // The Edge runtime of Next.js defines Node's functions, but they throw when they are called.
    return undefined;
  }
}
