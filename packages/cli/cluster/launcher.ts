/**
 * Finds the launcher of a local cluster through `control.json` in its data folder, and turns the failures of
 * its API into errors that tell the user what to do.
 */
import { existsSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { copyOf, RefusedError, RlogError, UnreachableError } from '#client/errors';
import { quoted } from '#launcher/broker/command';
import { controlPathIn, readControlFile } from '#launcher/control-file';
import { hasHadLauncher } from '#launcher/folder-traces';
import { fileReason } from '#process/file-error';
import { type LaunchedNode, LauncherApi, LauncherRefusal, type NodeAction } from '#process/launcher-api';
import type { Environment } from '#process/settings';
import { systemErrorCode } from '#process/system-error';

/** The data folder unless an option or RLOG_DATA names another. */
const DATA_DIR = 'data';
/**
 * The timeout for merely looking up the nodes' addresses. A running launcher lists its nodes at once, and a
 * frozen launcher should not hold up the command.
 */
const ADDRESSES_MS_MAX = 2_000;
/** The interval at which a launcher that may be starting is looked for. */
const POLL_MS = 100;

export class LauncherClient {
  private constructor(
    private readonly dataDir: string,
    private readonly api: LauncherApi,
  ) {}

  /**
   * Reads the launcher's address from its data folder.
   * @param named the data folder, or null for the default folder
   * @throws RlogError if the folder has no `control.json`, or that file cannot be read
   */
  static async find(named: string | null): Promise<LauncherClient> {
    const dataDir = named ?? DATA_DIR;
    try {
      const { password, port } = new URL(readControlFile(dataDir).url);
      // The host in `control.json` is ignored. A folder that came from elsewhere must not be able to direct
      // tokens to another machine.
      return new LauncherClient(dataDir, new LauncherApi(new URL(`http://:${password}@127.0.0.1:${port}`)));
    } catch (cause) {
      throw ['ENOENT', 'ENOTDIR'].includes(systemErrorCode(cause) ?? '')
        ? notRunning(dataDir, cause)
        : unreadable(dataDir, cause);
    }
  }

  nodes(answerMsMax?: number): Promise<readonly LaunchedNode[]> {
    return this.explained(this.api.nodes(answerMsMax));
  }

  /**
   * Applies the action to a node, and resolves with the node's state afterwards.
   * @throws RlogError
   */
  tell(node: string, action: NodeAction): Promise<LaunchedNode> {
    return this.explained(this.api.perform(node, action));
  }

  private explained<Answer>(call: Promise<Answer>): Promise<Answer> {
    return call.catch((cause: unknown) => {
      // A killed launcher leaves its file behind, and another launcher may have its port by now.
      if (!(cause instanceof LauncherRefusal) || cause.status === 401) throw notRunning(this.dataDir, cause);
      throw new RefusedError({ status: cause.status, title: cause.title, detail: cause.message });
    });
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
  const detail = `${controlPathIn(dataDir)} cannot be read (${fileReason(cause)}): run this as the user who started the cluster`;
  return new RefusedError({ status: 403, title: 'The cluster cannot be controlled', detail });
}
