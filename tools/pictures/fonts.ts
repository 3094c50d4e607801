/**
 * Gives a browser without a desktop the font that a desktop would name for its own words. A bare
 * Debian has a single one, which is much wider.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** Debian's `fonts-inter`. Where it is missing the system's own font is taken. */
const FONT = 'Inter';

/** @returns the file that FONTCONFIG_FILE has to name */
export function writeFontSettings(folder: string): string {
  const file = join(folder, 'fonts.conf');
  const rules = ['system-ui', 'sans', 'sans-serif'].map(
    (name) => `<match target="pattern">
  <test name="family"><string>${name}</string></test>
  <edit name="family" mode="prepend" binding="strong"><string>${FONT}</string></edit>
</match>`,
  );
  writeFileSync(
    file,
    `<?xml version="1.0"?>
<!DOCTYPE fontconfig SYSTEM "fonts.dtd">
<fontconfig>
<include>/etc/fonts/fonts.conf</include>
${rules.join('\n')}
</fontconfig>
`,
  );
  return file;
}
