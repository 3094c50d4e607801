/** Collects the warnings of `/health` about the files that hold a node's credentials, in either role. */
import { ActiveToken } from '#http/active-token';
import { TOKEN_VARIABLES } from '#process/access-tokens';
import { isReplaced } from '#process/file-kind';
import { WAS_REPLACED } from '#process/file-warnings';
import type { NodeSettings } from '#process/node-settings';

type Files = readonly (readonly [variable: string, path: string | null | undefined])[];

/** Returns the warnings about all files. */
export function credentialWarnings({ http, broker }: Pick<NodeSettings, 'http' | 'broker'>): readonly string[] {
  const { certificate } = http;
  const others: Files = [
    ['HTTP_TLS_CERT_FILE', certificate?.cert],
    ['HTTP_TLS_KEY_FILE', certificate?.key],
    ['HTTP_TLS_CLIENT_CA_FILE', certificate?.clientCa],
    ['HTTP_TLS_PEER_CERT_FILE', certificate?.peer?.file === certificate?.cert ? null : certificate?.peer?.file],
    ['AMQP_URL_FILE', broker.urlsFile?.file],
    ['AMQP_CA_FILE', broker.caFile],
  ];
  return [...reloadWarnings(http), ...(http.grants?.startWarnings ?? []), ...replacedAmong(others)];
}

/** Returns a warning for each token file or GRANTS_FILE that the node cannot reload. */
export function reloadWarnings({ tokens, grants }: Pick<NodeSettings['http'], 'tokens' | 'grants'>): readonly string[] {
  const files: Files = tokens.map(({ right, file }) => [`${TOKEN_VARIABLES[right]}_FILE`, file]);
  return [
    ...tokens.flatMap((token) => ActiveToken.of(token).reloads.warnings),
    ...(grants?.reloads.warnings ?? []),
    ...replacedAmong([...files, ['GRANTS_FILE', grants?.file]]),
  ];
}

function replacedAmong(files: Files): readonly string[] {
  const remedy = "restart the node, and mount the file's folder instead of the file";
  return files
    .filter(([, path]) => typeof path === 'string' && isReplaced(path))
    .map(([variable]) => `${variable} ${WAS_REPLACED} or deleted, but this node still sees the old file: ${remedy}`);
}
