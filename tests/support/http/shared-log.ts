/** A whole master with GRANTS_FILE in this process. Mock the broker with `confirming-broker`. */
import { RlogClient } from '#client/index';
import { reloadFiles } from '#process/file-watch';
import { all } from '../client/target';
import { TEAMS, writeGrants } from '../grants';
import { ask } from './ask';
import { startLoneMaster } from './lone-master';

/** The token of the caller NAME is `NAME-token`; `api` and `append` have those of the variables. */
export async function startSharedLog(grants = TEAMS, env = {}, limits = {}) {
  const GRANTS_FILE = writeGrants(grants);
  const tokens = { API_TOKEN: 'api-token', APPEND_TOKEN: 'append-token', GRANTS_FILE };
  const master = await startLoneMaster({ SECONDARIES: '', ...tokens, ...env }, limits);
  const clientOf = (name) => new RlogClient({ urls: [master.url], token: `${name}-token` });
  return {
    ...master,
    clientOf,
    entries: (options = {}) => all(clientOf('api').read(options)),
    regrant(content) {
      writeGrants(content, GRANTS_FILE);
      reloadFiles();
    },
    /** @param request method and path @param body an array is sent as NDJSON */
    ask(name, request, body, { url = master.url, ...more } = {}) {
      const [method, path] = request.split(' ');
      const type = body && { 'Content-Type': Array.isArray(body) ? 'application/x-ndjson' : 'application/json' };
      const headers = { Authorization: `Bearer ${name}-token`, ...type, ...more };
      const lines = body && [body].flat().map((line) => JSON.stringify(line));
      return ask(url, { method, path, headers, body: lines?.join('\n') });
    },
  };
}

export type SharedLog = Awaited<ReturnType<typeof startSharedLog>>;
