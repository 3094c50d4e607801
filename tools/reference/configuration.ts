/** The text of docs/reference/configuration.md, from the fields that read the settings and from their texts. */
import { MASTER_FIELDS } from '#master/config';
import { MASTER_TEXTS } from '#master/config-texts';
import type { SettingText } from '#process/config/texts';
import { EXIT, EXIT_TEXTS } from '#process/exit-codes';
import type { SettingFields } from '#process/settings';
import { SECONDARY_FIELDS } from '#secondary/config';
import { SECONDARY_TEXTS } from '#secondary/config-texts';
import { tableOf } from './table';

type Texts = Readonly<Record<string, SettingText>>;

const HEAD = ['Variable', 'Default', 'Description'];

function rowsOf(fields: SettingFields, texts: Texts, others: SettingFields, isShared: boolean) {
  return Object.entries(fields).flatMap(([variable, field]) => {
    const text = texts[variable];
    if (text === undefined || variable in others !== isShared) return [];
    const defaults = [field, others[variable]].flatMap((each) => (each === undefined ? [] : defaultOf(each, text)));
    return [[`\`${variable}\``, sayDefaults([...new Set(defaults)]), text.does]];
  });
}

/** What a field reads where nothing is set. */
function defaultOf(field: SettingFields[string], { unset, unit }: SettingText): string {
  const read = field.safeParse(undefined);
  if (!read.success) return 'must be set';
  const isEmpty = read.data === null || (typeof read.data === 'object' && Object.keys(read.data).length === 0);
  if (isEmpty) return unset ?? 'none';
  const minutes = unit === 'ms' ? Number(read.data) / 60_000 : 0;
  if (minutes > 0 && minutes % 60 === 0) return `\`${minutes / 60}h\``;
  if (unit === 'bytes') return `\`${sizeOf(Number(read.data))}\``;
  return `\`${String(read.data)}\`${unit === undefined ? '' : ` ${unit}`}`;
}

/** A size as a setting accepts it, in the largest unit that divides it. */
function sizeOf(bytes: number): string {
  if (bytes % 2 ** 30 === 0) return `${bytes / 2 ** 30}GiB`;
  return bytes % 2 ** 20 === 0 ? `${bytes / 2 ** 20}MiB` : String(bytes);
}

function sayDefaults([ofMaster = '', ofSecondary]: readonly string[]): string {
  return ofSecondary === undefined ? ofMaster : `${ofMaster}; secondary: ${ofSecondary}`;
}

function exitRows() {
  const names = Object.keys(EXIT) as (keyof typeof EXIT)[];
  return names.map((name) => [String(EXIT[name]), EXIT_TEXTS[name].when, EXIT_TEXTS[name].advice]);
}

export function configurationPage(): string {
  return `# Configuration

Nodes are configured only through environment variables. At startup, a node lists every invalid
value and exits with code 78. An empty variable counts as unset, and a likely misspelling causes a
warning.

Keywords ignore case. Sizes and durations accept units: \`10GB\` (decimal), \`10GiB\` (binary), \`5s\`,
\`7d\`. A plain number is in bytes, or in the unit that ends the variable's name. In an age, \`6M\` is six
months and \`6m\` is six minutes.

\`--print-config\` prints the effective settings as JSON, with secrets masked, and exits:

\`\`\`sh
node dist/services/master/main.js --print-config
\`\`\`

\`npm run reference\` generates this page.

## Both roles

${tableOf(HEAD, rowsOf(MASTER_FIELDS, MASTER_TEXTS, SECONDARY_FIELDS, true))}
## Master

${tableOf(HEAD, rowsOf(MASTER_FIELDS, MASTER_TEXTS, SECONDARY_FIELDS, false))}
## Secondary

${tableOf(HEAD, rowsOf(SECONDARY_FIELDS, SECONDARY_TEXTS, MASTER_FIELDS, false))}
## Exit codes

${tableOf(['Code', 'Cause', 'Action'], exitRows())}
A second signal ends the process at once. The exit code is then 128 plus the signal number.
`;
}
