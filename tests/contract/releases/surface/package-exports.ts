/** Lists the exports of the package, with their keys and enumeration values at any depth. */
import ts from 'typescript';
import type { Source } from './source';
import { namesOfType, publicMembersOf } from './type-names';
import { under } from './under';

const ENTRY_POINTS = {
  client: 'packages/client/index.ts',
  testing: 'packages/testing/start-log.ts',
  emmett: 'packages/emmett/event-store.ts',
};

/** An exported type is listed under its own name only, and not again in each type that contains it. */
export function packageExports(source: Source): string[] {
  const { checker } = source;
  const exported = Object.entries(ENTRY_POINTS).flatMap(([entryPoint, path]) =>
    source.exportsOf(path).map((symbol) => ({
      label: `${entryPoint} ${symbol.name}`,
      symbol: symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol,
    })),
  );
  const symbols = new Set(exported.map(({ symbol }) => symbol));
  const walk = { checker, isListed: (type: ts.Type) => symbols.has(type.aliasSymbol ?? type.symbol) };
  return exported.flatMap(({ label, symbol }) => {
    const declared = symbol.flags & ts.SymbolFlags.Type ? [checker.getDeclaredTypeOfSymbol(symbol)] : [];
    const value = symbol.flags & ts.SymbolFlags.Value ? [checker.getTypeOfSymbol(symbol)] : [];
    // The members that all variants of a union share are also listed without a tag.
    const shared = declared
      .filter((type) => !checker.isArrayLikeType(type))
      .flatMap(publicMembersOf)
      .map(({ name }) => name);
    const nested = [...declared, ...value].flatMap((type) => namesOfType(walk, type));
    return [label, ...under(label, [...shared, ...nested])];
  });
}
