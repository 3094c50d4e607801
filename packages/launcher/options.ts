/**
 * Defines and parses the options of `npm start`, and the few environment variables that the launcher itself
 * reads. The other variables are passed on to the nodes, and `checkNodes` (node-plan.ts) validates them.
 */

import { resolve } from 'node:path';
import { accessTokens, readTokenFile, TOKEN_RELATIONS, TOKEN_VARIABLES, tokenFields } from '#process/access-tokens';
import { defineProgram, flag, option, readArguments } from '#process/cli/program';
import { quantityOf } from '#process/config/quantities';
import { CredentialFile } from '#process/credential-file';
import { DURATION_MS_MAX, LOG_LEVELS } from '#process/node-settings';
import { textField, wholeNumberField, wordField, wrong } from '#process/setting-fields';
import { ConfigError, type Environment, type ReadText, readSettings, settingField } from '#process/settings';
import { DATA_DIR } from './commands';

/** Each secondary is a process of about 60 MB, so a larger number on one machine is taken for a mistake. */
export const SECONDARIES_MAX = 64;
export const SECONDARIES_DEFAULT = 2;
const secondariesField = wholeNumberField({ min: 0, max: SECONDARIES_MAX, fallback: SECONDARIES_DEFAULT });
const PORT_MAX = 65_535;
const portField = wholeNumberField({ min: 1, max: PORT_MAX, fallback: 8000 });
/** EX_USAGE of sysexits.h. */
export const EXIT_USAGE = 64;

export const PROGRAM = defineProgram({
  does: 'Starts a replicated log on this machine: a RabbitMQ, a master and secondaries.',
  synopsis: ['npm start -- [options]', 'rlog up [options]'],
  options: {
    '--secondaries': option(
      'N',
      'how many secondaries (as many as the log in the data folder has, else 2)',
      secondariesField,
    ),
    '--equal': flag(
      'automatic failover: when the master fails, another node takes over within a second or two;\n' +
        'sets PROMOTABLE=true, DEFAULT_W=majority and AMQP_HEARTBEAT_S=2 where they are not set',
    ),
    '--port': option('N', "the master's port; secondary-1 has the next one, and so on (8000)", portField),
    '--data': option('DIR', "where the logs and RabbitMQ's data are kept (./data)", textField(null)),
    '--memory': flag('keep nothing: logs in memory, RabbitMQ in a temporary folder'),
    '--delay': option(
      'NAME=MS',
      'delay a secondary before it stores entries (its DELAY_MS), as in secondary-2=5000; repeatable',
      settingField(readDelays, new Map()),
      { isList: true },
    ),
    '--no-install': flag("do not download RabbitMQ into the user's cache when neither it nor Docker is available"),
    '--log-level': option(
      'LEVEL',
      "what this terminal shows of the nodes' logs: fatal, error, warn, info, debug, trace, silent (warn);\n" +
        'warn includes each step of replication, unless LOG_REPLICATION=false;\n' +
        'their files have info and above, or more when LEVEL is more',
      wordField(LOG_LEVELS, 'warn'),
      { variable: 'LOG_LEVEL' },
    ),
  },
  relations: [
    {
      variable: '--port',
      needs: ['--secondaries'],
      fault: (values) =>
        values['--port'] + values['--secondaries'] > PORT_MAX ? 'leaves too few ports for the secondaries' : null,
    },
    {
      variable: '--delay',
      needs: ['--secondaries'],
      fault: (values) => {
        const names = Array.from({ length: values['--secondaries'] }, (_, at) => `secondary-${at + 1}`);
        const unknown = [...values['--delay'].keys()].filter((name) => !names.includes(name));
        return unknown.length === 0
          ? null
          : `names ${unknown.join(', ')}; the secondaries are: ${names.join(', ') || 'none'}`;
      },
    },
  ],
  exitUsage: EXIT_USAGE,
  notes: `AMQP_URL names a RabbitMQ to use instead of one of our own. Other variables reach every node as they are: DEFAULT_W,
QUORUM_APPEND, HEARTBEAT_INTERVAL_MS, DELAY_MS, FAIL_RATE, HTTP_HOST, API_TOKEN, LOG_NAME …

The first start bootstraps a log and keeps its id in DIR/log-id; every later start passes it to the nodes as LOG_ID, so that no
node which has lost its folder bootstraps another. LOG_ID in the environment is passed instead. To bootstrap a new log,
delete DIR. With --memory no id is kept, and none is passed.

A node that crashes is restarted after 10 s, with backoff up to 60 s. One that was stopped (kill PID) stays
down. "rlog start" restarts all stopped nodes; "rlog stop NODE", "rlog pause NODE" and "rlog resume NODE" are there too.
Ctrl-C stops everything.

Examples:
  npm start -- --secondaries 4
  rlog up --equal --data /var/tmp/log --port 9000`,
});

export type LauncherSettings = NonNullable<ReturnType<typeof readLauncherSettings>>;

/**
 * Parses the arguments that follow `npm start --`. Returns null if they ask for help.
 *
 * @throws UsageError that names every fault
 */
export function readLauncherSettings(args: readonly string[], environment: Environment) {
  const values = readArguments(PROGRAM, args, environment)?.values;
  if (values === undefined) return null;
  return {
    secondaries: values['--secondaries'],
    isAllPromotable: values['--equal'],
    port: values['--port'],
    /**
     * The absolute path of the folder that holds the nodes' stores, RabbitMQ's data, the log files and the
     * lock.
     */
    dataDir: resolve(values['--data'] ?? DATA_DIR),
    memory: values['--memory'],
    delaysMs: values['--delay'],
    mayInstall: !values['--no-install'],
    logLevel: values['--log-level'],
    host: environment.HTTP_HOST || '127.0.0.1',
    /**
     * The paths of the launcher's client certificate and key, or null if the nodes speak plain HTTP. The
     * nodes validate the files.
     */
    certificate: certificateOf(environment),
    token: strongestToken(environment),
    /**
     * The user's LOG_ID, or null if it is not set. It takes precedence over the id kept in the data folder.
     */
    logId: environment.LOG_ID || null,
    logName: environment.LOG_NAME || 'rlog',
    environment,
  };
}

/** Returns whether the nodes' clients need a token or a certificate. */
export function needsCredential({ token, environment }: LauncherSettings): boolean {
  return token !== null || Boolean(environment.HTTP_TLS_CLIENT_CA_FILE);
}

function readDelays(text: string): ReadText<ReadonlyMap<string, number>> {
  const delays = new Map<string, number>();
  for (const part of text.split(',')) {
    const [, name, duration = ''] = /^\s*([\w-]+)=(\d.*?)\s*$/.exec(part) ?? [];
    const ms = quantityOf(duration, 'ms');
    if (name === undefined || Number.isNaN(ms) || ms > DURATION_MS_MAX)
      return wrong(part, `must be NAME=MILLISECONDS, at most ${DURATION_MS_MAX}, or have a unit, as in 5s`);
    delays.set(name, ms);
  }
  return { value: delays };
}

/** An access token that the nodes accept. */
interface KnownToken {
  readonly value: string;
  /**
   * A shell expression for the token, such as `$API_TOKEN`, to be used inside double quotes. Example commands
   * show it, which keeps the token itself off the terminal.
   */
  readonly shell: string;
}

/**
 * Returns the configured token with the most rights. Returns null if there is no token, or if the token
 * settings are invalid, which the check of the nodes' settings reports later.
 */
function strongestToken(environment: Environment): KnownToken | null {
  try {
    const strongest = accessTokens(readSettings(environment, tokenFields(), TOKEN_RELATIONS)).at(-1);
    if (strongest === undefined) return null;
    const { right, token: value, file } = strongest;
    if (file === null) return { value, shell: `$${TOKEN_VARIABLES[right]}` };
    const source = new CredentialFile(file, readTokenFile);
    return {
      get value(): string {
        return source.current();
      },
      shell: `$(cat '${file.replaceAll("'", "'\\''")}')`,
    };
  } catch (error) {
    if (error instanceof ConfigError) return null;
    throw error;
  }
}

/**
 * Returns the paths of the client certificate and key with which the launcher queries the nodes, or null
 * without TLS. The nodes use the same pair to call each other.
 */
function certificateOf(environment: Environment) {
  const cert = environment.HTTP_TLS_PEER_CERT_FILE || environment.HTTP_TLS_CERT_FILE;
  const key = environment.HTTP_TLS_PEER_KEY_FILE || environment.HTTP_TLS_KEY_FILE;
  return cert && key ? { cert, key } : null;
}
