/** Takes code from the manual, so that a test runs what a reader would copy. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '#tools/build';

/** Returns the code block of the page whose first line is the comment `// title`. */
export function listingOf(page: string, title: string): string {
  const blocks = readFileSync(join(ROOT, page), 'utf8').split(/^```.*\n/m);
  const listing = blocks.find((block) => block.startsWith(`// ${title}\n`));
  if (listing === undefined) throw new Error(`${page} has no listing "${title}"`);
  return listing;
}
