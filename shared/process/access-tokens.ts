/**
 * Defines the settings for the bearer tokens with which clients authenticate.
 *
 * Each right has one token, which is given either in a variable or in a file. Named callers have tokens of
 * their own in GRANTS_FILE (see grants/file.ts).
 */
import { hash } from 'node:crypto';
import { readAccessFile } from './access-file';
import { rememberFile } from './file-kind';
import { GrantsFile, sharedTokenFault } from './grants/file';
import { isPlaceholder, PLACEHOLDER_FAULT } from './placeholder';
import { tokenIn } from './setting-fields';
import { type ReadText, type SettingFields, type SettingRelation, type SettingValues, settingField } from './settings';

/** The rights that a token can give, in ascending order. Each right includes the ones before it. */
export const RIGHTS = ['read', 'append', 'operate'] as const;
export type Right = (typeof RIGHTS)[number];

/** A token that requests may carry. */
export interface AccessToken {
  readonly right: Right;
  readonly token: string;
  /**
   * The file that holds the token and is reloaded when it changes, or null if the token came from a variable.
   */
  readonly file: string | null;
}

export function tokenFields() {
  return {
    READ_TOKEN: accessTokenField(),
    READ_TOKEN_FILE: tokenFileField(),
    APPEND_TOKEN: accessTokenField(),
    APPEND_TOKEN_FILE: tokenFileField(),
    API_TOKEN: accessTokenField(),
    API_TOKEN_FILE: tokenFileField(),
    GRANTS_FILE: settingField<GrantsFile | null>(openGrants, null),
  } satisfies SettingFields;
}

type TokenFields = ReturnType<typeof tokenFields>;

/**
 * The variable that holds the token for each right. The same name with the suffix `_FILE` names a token file.
 */
export const TOKEN_VARIABLES = {
  read: 'READ_TOKEN',
  append: 'APPEND_TOKEN',
  operate: 'API_TOKEN',
} as const satisfies Record<Right, string>;

/** The variables that `accessTokens` reads. */
export const TOKEN_SETTINGS = Object.values(TOKEN_VARIABLES).flatMap((name) => [name, `${name}_FILE`] as const);

/** The rules that a token may be given in a variable or in a file, but not in both. */
const VARIABLE_OR_FILE: readonly SettingRelation<TokenFields>[] = Object.values(TOKEN_VARIABLES).map((variable) => ({
  variable: `${variable}_FILE`,
  needs: [variable],
  fault: (values) =>
    values[variable] === null || values[`${variable}_FILE`] === null
      ? null
      : `must not be set together with ${variable}: keep one`,
}));

export const TOKEN_RELATIONS: readonly SettingRelation<TokenFields>[] = [
  ...VARIABLE_OR_FILE,
  {
    variable: 'GRANTS_FILE',
    needs: TOKEN_SETTINGS,
    fault: grantsFault,
  },
];

/** If GRANTS_FILE is set, checks that API_TOKEN is set too, and that no grant reuses the token of a right. */
function grantsFault(values: SettingValues<TokenFields>): string | null {
  if (values.GRANTS_FILE === null) return null;
  const tokens = accessTokens(values);
  for (const { right, token } of tokens) {
    const grant = values.GRANTS_FILE.ofDigest(hash('sha256', token));
    if (grant !== undefined) return sharedTokenFault(grant, TOKEN_VARIABLES[right]);
  }
  if (tokens.some(({ right }) => right === 'operate')) return null;
  return 'needs API_TOKEN or API_TOKEN_FILE, because no grant gives the right to operate the log';
}

function openGrants(file: string): ReadText<GrantsFile> {
  try {
    return { value: new GrantsFile(file) };
  } catch (error) {
    return { fault: (error as Error).message };
  }
}

/** Returns the tokens that are set, in the order of `RIGHTS`. */
export function accessTokens(values: SettingValues<TokenFields>): readonly AccessToken[] {
  const tokens = RIGHTS.map((right): AccessToken | null => {
    const variable = TOKEN_VARIABLES[right];
    const token = values[variable];
    if (token !== null) return { right, token, file: null };
    const inFile = values[`${variable}_FILE`];
    return inFile === null ? null : { right, ...inFile };
  });
  return Object.freeze(tokens.filter((token) => token !== null));
}

/** Reads a token from its file. Throws an `Error` that says what is wrong, without quoting the token. */
export function readTokenFile(file: string): string {
  const read = accessTokenIn(readAccessFile(file, `${file} is empty`));
  if ('value' in read) return read.value;
  throw new Error(`the token in ${file} ${read.fault}`);
}

/** Reads the text of a token that this node will accept from its clients. */
function accessTokenIn(text: string): ReadText<string> {
  const read = tokenIn(text);
  return 'value' in read && isPlaceholder(read.value) ? { fault: PLACEHOLDER_FAULT } : read;
}

function accessTokenField() {
  return settingField<string | null>(accessTokenIn, null);
}

function tokenFileField() {
  return settingField<{ readonly file: string; readonly token: string } | null>((file) => {
    try {
      rememberFile(file);
      return { value: { file, token: readTokenFile(file) } };
    } catch (error) {
      return { fault: `must name a file with a token: ${error instanceof Error ? error.message : String(error)}` };
    }
  }, null);
}
