/**
 * Decides which nodes a command talks to, and with which token. The first of these sources that applies is
 * used:
 *
 * 1. The URLs of `--url`, or the local cluster whose folder `--data` names.
 * 2. The saved context that `--context` names, or else the context in use.
 * 3. The local cluster in the folder that RLOG_DATA names, or else in the default data folder.
 * 4. `URL_DEFAULT`, but only if that folder has never had a cluster.
 *
 * A context's token is used only together with that context's URLs.
 */
import { readFileSync } from 'node:fs';
import { urlOf } from '#client/transport/address';
import { option } from '#process/cli/program';
import { CredentialFile, decodeText } from '#process/credential-file';
import { fileReason } from '#process/file-error';
import type { LaunchedNode } from '#process/launcher-api';
import { pathField, textField, tokenField, tokenIn, wrong } from '#process/setting-fields';
import { type Environment, settingField } from '#process/settings';
import { LauncherClient, launchedNodes } from '../cluster/launcher';
import { WrongUse } from '../io/outcome';
import { readContexts, type SavedContext } from './contexts';

const URL_DEFAULT = 'http://127.0.0.1:8000';

const NO_CREDENTIALS = 'must be http:// or https:// URLs without a user name or password; nodes take --token';

const urlsField = settingField<readonly string[] | null>((text) => {
  const urls = text.split(',').map(urlOf);
  if (urls.includes(null) && text.includes('@')) return { fault: NO_CREDENTIALS };
  return urls.every((url) => url !== null)
    ? { value: urls }
    : wrong(text, 'must be http:// or https:// URLs, comma-separated');
}, null);

/** The options for the URLs and the token, which are the values that a context saves. */
export const ADDRESS_OPTIONS = {
  '--url': option('URL', 'node URLs, comma-separated; tried in order', urlsField, { isList: true }),
  '--token': option('TOKEN', 'bearer token, if the nodes require one', tokenField()),
  '--token-file': option('FILE', 'read the token from this file', pathField()),
};

export const NODE_OPTIONS = {
  ...ADDRESS_OPTIONS,
  '--url': {
    ...ADDRESS_OPTIONS['--url'],
    help: `${ADDRESS_OPTIONS['--url'].help}
(default: the local cluster in ./data or RLOG_DATA, else ${URL_DEFAULT})`,
    variable: 'RLOG_URL',
  },
  '--token': { ...ADDRESS_OPTIONS['--token'], variable: 'RLOG_TOKEN' },
  '--context': option('NAME', 'use the URLs and token saved by rlog context', textField(null), {
    variable: 'RLOG_CONTEXT',
  }),
  '--data': option('DIR', 'use the local cluster with this data folder', textField(null)),
};

export interface AddressValues {
  readonly '--url': readonly string[] | null;
  readonly '--token': string | null;
  readonly '--token-file': string | null;
}

export interface NodeValues extends AddressValues {
  readonly '--context': string | null;
  readonly '--data'?: string | null;
}

export interface Target {
  readonly urls: readonly string[];
  /**
   * The token, or null if there is none. A token from a file is a function, because the file may be replaced
   * while the command runs.
   */
  readonly token: string | (() => string) | null;
  /** The names of the nodes by URL. They are known in advance only for a local cluster. */
  readonly names: ReadonlyMap<string, string>;
}

const NO_NAMES: Target['names'] = new Map();

/**
 * Returns the nodes and the token that the options and the environment select.
 * @param retryMs the longest wait for a local cluster that is starting
 * @throws WrongUse if the options conflict, or the context or the token cannot be read
 * @throws RlogError if the local cluster is meant, but its launcher cannot be asked
 */
export async function targetOf(values: NodeValues, environment: Environment, retryMs: number): Promise<Target> {
  const { '--url': urls, '--token': token, '--token-file': file, '--context': name, '--data': folder = null } = values;
  const given = file === null ? token : followToken(file);
  const sources = (['--context', '--url', '--data'] as const).filter((source) => values[source] != null);
  if (sources.length > 1) throw new WrongUse(`${sources.join(' and ')} are mutually exclusive`);
  if (urls !== null) return { urls, token: given, names: NO_NAMES };
  if (folder !== null) return localTarget(await (await LauncherClient.find(folder)).nodes(), given);
  const context = await contextNamed(name, environment);
  if (context === null) return localTarget(await launchedNodes(environment, retryMs), given);
  if (context.urls.map(urlOf).includes(null)) throw new WrongUse(`the addresses of the context ${NO_CREDENTIALS}`);
  const { tokenFile } = context;
  const chosen = given ?? (tokenFile === undefined ? (context.token ?? null) : followToken(tokenFile));
  return { urls: context.urls, token: chosen, names: NO_NAMES };
}

function localTarget(nodes: readonly LaunchedNode[] | null, token: Target['token']): Target {
  if (nodes === null) return { urls: [URL_DEFAULT], token, names: NO_NAMES };
  const names = new Map(nodes.map(({ id, url }) => [url, id]));
  return { urls: [...names.keys()], token, names };
}

/**
 * Returns the context with this name. If `name` is null, returns the context in use, or null if none is in
 * use.
 */
async function contextNamed(name: string | null, environment: Environment): Promise<SavedContext | null> {
  const { current, contexts } = await readContexts(environment);
  const wanted = name ?? current;
  if (wanted === null) return null;
  const found = contexts.get(wanted);
  if (found !== undefined) return found;
  throw new WrongUse(`there is no context ${wanted}; see rlog context`);
}

function followToken(file: string): () => string {
  const source = new CredentialFile(file, readToken);
  return () => source.current();
}

/**
 * Reads a token from a file.
 * @throws WrongUse if the file cannot be read or holds no valid token
 */
export function readToken(file: string): string {
  let text: string;
  try {
    text = decodeText(readFileSync(file));
  } catch (error) {
    throw new WrongUse(`the token file ${file} cannot be read: ${fileReason(error)}`);
  }
  const token = tokenIn(text);
  if ('fault' in token) throw new WrongUse(`the token in ${file} ${token.fault}`);
  return token.value;
}
