/**
 * What npm runs before it packs or publishes: the build, and the type declarations of what the
 * package exports. Nobody else needs them, so `npm run build` does not take the time.
 */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import ts from 'typescript';
import { build, ROOT } from './build';

const CLIENT = 'packages/client';

/** Each file by itself, so that the types of what these import are not declared too. */
function declare(source: string): void {
  const { outputText, diagnostics = [] } = ts.transpileDeclaration(readFileSync(join(ROOT, source), 'utf8'), {
    fileName: source,
    compilerOptions: { target: ts.ScriptTarget.ES2022, strict: true },
    reportDiagnostics: true,
  });
  const complaints = diagnostics.map(({ messageText }) => ts.flattenDiagnosticMessageText(messageText, '\n'));
  if (complaints.length > 0) throw new Error(`${source} has no declarations:\n${complaints.join('\n')}`);
  writeFileSync(join(ROOT, 'dist', source.replace(/\.ts$/, '.d.ts')), outputText);
}

async function prepack(): Promise<void> {
  if (!(await build())) throw new Error('the build failed');
  for (const name of readdirSync(join(ROOT, CLIENT))) declare(join(CLIENT, name));
  declare('packages/testing/start-log.ts');
}

void prepack();
