import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';

const SCANS_MAX = 100;

/**
 * The files below the folder that contain any of the texts. A running node renames and deletes files. If one
 * is gone before it is read, the scan starts again, because its content may now have another name.
 */
export function filesWith(folder: string, ...texts: readonly string[]): string[] {
  const hasText = (content: Buffer): boolean => texts.some((text) => content.includes(text));
  for (let scans = 1; ; scans += 1) {
    try {
      const names = readdirSync(folder, { recursive: true, encoding: 'utf8' });
      return names
        .map((name) => join(folder, name))
        .filter((path) => statSync(path).isFile() && hasText(readFileSync(path)));
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT' || scans === SCANS_MAX) throw error;
    }
  }
}
