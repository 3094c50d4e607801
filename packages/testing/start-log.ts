/**
 * Implements `replicated-log/testing`, which starts a real log for the tests of a program that uses the
 * client. The nodes are run by the launcher of `npm start` (launch-log.ts).
 */
import { RlogClient } from '#client/client';
import { checked, type Names } from '#client/options';
import { messageOf } from '#launcher/broker/launch-error';
import { retry } from '#launcher/broker/retry';
import { planNodes } from '#launcher/node-plan';
import { Cleanup } from './cleanup';
import { launchLog } from './launch-log';

/** The options of `startLog`. */
export interface LogOptions {
  /** The number of secondaries. The default is 2. */
  readonly secondaries?: number | undefined;
  /**
   * Whether any node may become the master, as with `npm start -- --equal`. This enables automatic failover.
   * The default is false.
   */
  readonly equal?: boolean | undefined;
  /**
   * The URL of the RabbitMQ broker to use. The default is the environment variable AMQP_URL.
   *
   * Without either, `startLog` starts a broker in a container, or else as a private process. If RabbitMQ is
   * not installed, it is downloaded into the user's cache. Starting a broker takes seconds, so let several
   * logs share one.
   */
  readonly amqpUrl?: string | undefined;
  /**
   * The settings for all nodes, as in docs/reference/configuration.md. Settings in the environment of this
   * process have no effect on the nodes.
   */
  readonly env?: Readonly<Record<string, string>> | undefined;
  /** Receives the output that `npm start` would print. */
  readonly onOutput?: ((text: string) => void) | undefined;
}

const OPTIONS: Names<LogOptions> = { secondaries: true, equal: true, amqpUrl: true, env: true, onOutput: true };

/** The faults that a secondary injects into its replication. Each rate is a probability from 0 to 1. */
export interface Faults {
  /** The delay before each batch of entries is stored, in milliseconds. */
  readonly delayMs?: number | undefined;
  /** The probability of an error between storing a batch and acknowledging it. */
  readonly failRate?: number | undefined;
  /** The probability that a batch is lost. */
  readonly dropRate?: number | undefined;
  /** The probability that a batch is delivered twice. */
  readonly duplicateRate?: number | undefined;
  /** The probability that a batch is held back behind later batches. */
  readonly reorderRate?: number | undefined;
  /** Whether the secondary stops receiving entries. Its heartbeats continue. */
  readonly paused?: boolean | undefined;
}

/** A running test log. Its nodes are named `master`, `secondary-1`, `secondary-2` and so on. */
export interface TestLog {
  /** The addresses of the nodes: first that of `master`, and then those of the secondaries in order. */
  readonly urls: readonly string[];
  /** A client that knows all nodes. */
  readonly client: RlogClient;
  /** The URL of the broker. */
  readonly amqpUrl: string;
  /** The log's LOG_NAME, with which the names of its exchanges and queues begin. */
  readonly name: string;
  /** Stops a node, and resolves once its process has exited. The node keeps its data. */
  stopNode(node: string): Promise<void>;
  /** Starts a stopped node, and resolves once it answers requests. The node may still be catching up. */
  startNode(node: string): Promise<void>;
  /** Changes the faults that a secondary injects. Omitted fields keep their values. */
  fault(node: string, faults: Faults): Promise<void>;
  /** Stops the nodes and any broker that was started for them, and deletes the log's data and queues. */
  dispose(): Promise<void>;
  /** Calls `dispose` at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void>;
}

/**
 * After the nodes answer, `startLog` polls until all of them are voters. The limit allows for a busy machine.
 */
const VOTES_WAIT = { boundMs: 30_000, everyMs: 50 };

/**
 * Starts a real log for a test, on free ports and with its data in a temporary folder.
 *
 *     const log = await startLog({ secondaries: 2 });
 *     await log.client.append('hello', { w: 'all' });
 *     await log.stopNode('secondary-1');
 *     await log.dispose();
 *
 * The call resolves once every node is a voter, so that the log survives the loss of any minority. If you
 * stop `master`, another node takes over only if you have passed `equal: true`. The nodes exit with your
 * process, however it ends.
 * @throws Error if the log does not start. The message names the cause and a remedy, and nothing is left
 * running.
 */
export async function startLog(options: LogOptions = {}): Promise<TestLog> {
  checked('startLog', options, OPTIONS);
  const cleanup = new Cleanup();
  let isUp = false;
  let output = '';
  const say = (text: string) => {
    if (!isUp) output += `${text}\n`;
    options.onOutput?.(text);
  };
  try {
    const log = await launch(options, say, cleanup);
    isUp = true;
    return log;
  } catch (cause) {
    // An error of the cleanup is ignored, because it follows from `cause` and would hide it.
    await cleanup.run().catch(() => undefined);
    throw new Error(`The log did not start: ${messageOf(cause)}\n\n${output}`, { cause });
  }
}

async function launch(options: LogOptions, say: (text: string) => void, cleanup: Cleanup): Promise<TestLog> {
  const { launcher, settings, amqpUrl } = await launchLog(options, say, cleanup);
  const urls = planNodes(settings).map(({ url }) => url);
  const connect = (to: readonly string[], more = {}) =>
    new RlogClient({ urls: to, token: settings.token?.value ?? '', ...more });
  await retry(() => requireVotes(connect(urls, { retryMs: 0 })), VOTES_WAIT);
  return {
    urls,
    client: connect(urls),
    amqpUrl,
    name: settings.logName,
    stopNode: async (node) => launcher.node(node).halt(),
    startNode: async (node) => {
      launcher.node(node).start();
      await launcher.node(node).awaitAnswer();
    },
    fault: async (node, faults) => {
      await connect([launcher.node(node).plan.url]).call('PUT', '/faults', faults);
    },
    dispose: () => cleanup.run(),
    [Symbol.asyncDispose]: () => cleanup.run(),
  };
}

async function requireVotes(client: RlogClient): Promise<void> {
  const waiting = (await client.members()).filter(({ voter }) => voter !== true).map(({ id }) => id);
  if (waiting.length > 0) throw new Error(`no vote yet: ${waiting.join(', ')}`);
}
