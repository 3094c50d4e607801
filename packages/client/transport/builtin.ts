/** One of Node's modules, which a bundler does not see; undefined in other runtimes. */
export function builtin(name: string): unknown {
  try {
    return globalThis.process?.getBuiltinModule?.(name);
  } catch {
    // Next.js's Edge runtime has Node's functions only to throw.
    return undefined;
  }
}
