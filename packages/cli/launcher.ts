/**
 * Provides a client of the launcher, the process that runs a local cluster for `rlog up` or `npm start`.
 *
 * The launcher's address and token are in `control.json` in its data folder. docs/cli.md describes the
 * requests.
 */
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { copyOf, RefusedError, RlogError, refusalOf, UnreachableError } from '#client/errors';
import { quoted } from '#launcher/broker/command';
import { hasHadLauncher } from '#launcher/folder-traces';
import { fileReason } from '#process/file-error';
import type { Environment } from '#process/settings';
import { systemErrorCode } from '#process/system-error';

/** The data folder unless an option or RLOG_DATA names another. */
const DATA_DIR = 'data';
/** The timeout of a request. A launcher answers within 10 s unless it is frozen. */
const ANSWER_MS_MAX = 20_000;
/**
 * The timeout for merely looking up the nodes' addresses. A running launcher lists its nodes at once, and a
 * frozen launcher should not hold up the command.
 */
const ADDRESSES_MS_MAX = 2_000;
/** The interval at which a launcher that may be starting is looked for. */
const POLL_MS = 100;

export interface LaunchedNode {
  readonly id: string;
  readonly url: string;
  readonly state: 'running' | 'stopped' | 'paused';
  readonly pid: number | null;
}

export class LauncherClient {
  private constructor(
    private readonly dataDir: string,
    private readonly url: URL,
  ) {}

  /**
   * Reads the launcher's address from its data folder.
   * @param named the data folder, or null for the default folder
   * @throws RlogError if the folder has no `control.json`, or that file cannot be read
   */
  static async find(named: string | null): Promise<LauncherClient> {
    const dataDir = named ?? DATA_DIR;
    try {
      const { url } = JSON.parse(await readFile(join(dataDir, 'control.json'), 'utf8')) as { readonly url: string };
      return new LauncherClient(dataDir, new URL(url));
    } catch (cause) {
      throw ['ENOENT', 'ENOTDIR'].includes(systemErrorCode(cause) ?? '')
        ? notRunning(dataDir, cause)
        : unreadable(dataDir, cause);
    }
  }

  nodes(answerMsMax = ANSWER_MS_MAX): Promise<readonly LaunchedNode[]> {
    return this.ask('GET', '/nodes', answerMsMax);
  }

  /**
   * Applies the action to a node, and resolves with the node's state afterwards.
   * @throws RlogError
   */
  tell(node: string, action: 'stop' | 'start' | 'pause' | 'resume'): Promise<LaunchedNode> {
    return this.ask('POST', `/nodes/${encodeURIComponent(node)}/${action}`);
  }

  private async ask<Answer>(method: string, path: string, answerMsMax = ANSWER_MS_MAX): Promise<Answer> {
    const { port, password } = this.url;
    const headers = { Authorization: `Bearer ${password}` };
    const signal = AbortSignal.timeout(answerMsMax);
    // The host in `control.json` is ignored. A folder that came from elsewhere must not be able to direct
    // tokens to another machine.
    const response = await fetch(`http://127.0.0.1:${port}${path}`, { method, headers, signal }).catch(
      (cause: unknown) => {
        throw notRunning(this.dataDir, cause);
      },
    );
    if (response.ok) return (await response.json()) as Answer;
    // A killed launcher leaves its file behind, and another program may have its port by now.
    if (response.status === 401) throw notRunning(this.dataDir, await refusalOf(response));
    throw await refusalOf(response);
  }
}

/**
 * Returns the nodes of the local cluster, or null if the data folder is not that of a cluster.
 * @param retryMs the longest wait for a cluster that is starting, whose launcher answers only after RabbitMQ
 * @throws RlogError if the folder's cluster is not running, or if that cannot be known. A default address
 * might lead to somebody else's log.
 */
export async function launchedNodes(
  environment: Environment,
  retryMs: number,
): Promise<readonly LaunchedNode[] | null> {
  for (const deadline = performance.now() + retryMs; ; await delay(POLL_MS)) {
    try {
      return await askLauncher(environment);
    } catch (error) {
      if (!(error instanceof UnreachableError) || performance.now() >= deadline) throw error;
    }
  }
}

async function askLauncher({ RLOG_DATA }: Environment): Promise<readonly LaunchedNode[] | null> {
  const dataDir = RLOG_DATA || DATA_DIR;
  try {
    const launcher = await LauncherClient.find(dataDir).catch(async (error: unknown) => {
      const isMistyped = Boolean(RLOG_DATA) && !existsSync(dataDir);
      if (isMistyped || (await hasHadLauncher(dataDir).catch(() => true))) throw error;
      return null;
    });
    return (await launcher?.nodes(ADDRESSES_MS_MAX)) ?? null;
  } catch (cause) {
    if (!(cause instanceof RlogError)) throw cause;
    const otherLog = 'or name another log with --url';
    if (!(cause instanceof UnreachableError)) throw copyOf(cause, `${cause.message}, ${otherLog}`);
    const text = `the cluster with the data folder ${dataDir} is not running: start it with ${upCommand(dataDir)}, raise --retry if it is starting, ${otherLog}`;
    throw new UnreachableError(text, false, { cause });
  }
}

function upCommand(dataDir: string): string {
  return dataDir === DATA_DIR ? 'rlog up' : `rlog up --data ${quoted(dataDir)}`;
}

function notRunning(dataDir: string, cause: unknown): RlogError {
  const hint = `start one with ${upCommand(dataDir)}, or name its folder with --data`;
  return new UnreachableError(`no cluster runs here with the data folder ${dataDir}: ${hint}`, false, { cause });
}

function unreadable(dataDir: string, cause: unknown): RlogError {
  const detail = `${join(dataDir, 'control.json')} cannot be read (${fileReason(cause)}): run this as the user who started the cluster`;
  return new RefusedError({ status: 403, title: 'The cluster cannot be controlled', detail });
}
