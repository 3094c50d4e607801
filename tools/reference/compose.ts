/** The text of compose.yaml, with the list of the settings that it passes from `.env` or the shell to every node. */
import { resolve } from 'node:path';
import { MASTER_FIELDS } from '#master/config';
import { SECONDARY_FIELDS } from '#secondary/config';
import { withBetween } from '../page';

/** Identities, paths, ports and addresses. compose.yaml or the image sets those that a node needs. */
const NOT_PASSED = /^(NODE_ID|LOG_NAME|STANDBY)$|_(FILE|DIR|HOST|PORT|URLS?)$/;

export function composeFile(): string {
  const names = Object.keys({ ...MASTER_FIELDS, ...SECONDARY_FIELDS }).filter((name) => !NOT_PASSED.test(name));
  const lines = names.sort().map((name) => `\n  ${name}: \${${name}:-}`);
  return withBetween(resolve(__dirname, '../../compose.yaml'), ['x-settings: &settings', '\n\n'], lines.join(''));
}
