/**
 * `replicated-log/testing`: a log of its own for the tests of a program that uses one.
 *
 *     const log = await startLog({ secondaries: 2 });
 *     await log.client.append('hello', { w: 'all' });
 *     await log.stopNode('secondary-1');
 *     await log.dispose();
 *
 * The nodes are those of `npm start`, on free ports, with their disks in a temporary folder. They end
 * with the process that has started them, however it ends.
 */
import { RlogClient } from '#client/client';
import { checked, type Names } from '#client/options';
import { messageOf } from '#launcher/broker/launch-error';
import { retry } from '#launcher/broker/retry';
import { planNodes } from '#launcher/node-plan';
import { Cleanup } from './cleanup';
import { launchLog } from './launch-log';

/** Of a log for tests; every one may be left out. */
export interface LogOptions {
  /** Number of secondaries; 2 when left out. */
  readonly secondaries?: number | undefined;
  /** All nodes are promotable, so any node may lead, as with `npm start -- --equal`. */
  readonly equal?: boolean | undefined;
  /**
   * A RabbitMQ to use. Left out: the one that the variable AMQP_URL names, else a container, else a
   * private node, downloaded into the user's cache if none is installed. That takes some seconds, so let
   * several logs share a broker.
   */
  readonly amqpUrl?: string | undefined;
  /** Settings of all nodes, as in docs/reference/configuration.md. The environment of this process has no effect. */
  readonly env?: Readonly<Record<string, string>> | undefined;
  /** Called with what `npm start` would print. */
  readonly onOutput?: ((text: string) => void) | undefined;
}

const OPTIONS: Names<LogOptions> = { secondaries: true, equal: true, amqpUrl: true, env: true, onOutput: true };

/** Faults that a node injects into its replication. Rates are from 0 to 1. */
export interface Faults {
  /** Wait before an entry is stored, in ms. */
  readonly delayMs?: number | undefined;
  readonly failRate?: number | undefined;
  readonly dropRate?: number | undefined;
  readonly duplicateRate?: number | undefined;
  readonly reorderRate?: number | undefined;
  /** The node takes no entries. */
  readonly paused?: boolean | undefined;
}

/** A log that runs. Its nodes are `master`, `secondary-1`, `secondary-2` … */
export interface TestLog {
  /** Addresses of the nodes, in the order of their names above. */
  readonly urls: readonly string[];
  /** A client of all nodes. */
  readonly client: RlogClient;
  /** The broker. */
  readonly amqpUrl: string;
  /** LOG_NAME: names of exchanges and queues begin with it. */
  readonly name: string;
  /** Resolves once the process of the node has ended. It keeps its disk. */
  stopNode(node: string): Promise<void>;
  /** Resolves once a stopped node answers requests; it may still be catching up. */
  startNode(node: string): Promise<void>;
  /** Changes the faults of a secondary; what is left out stays as it is. */
  fault(node: string, faults: Faults): Promise<void>;
  /** Stops everything and deletes what it has stored. */
  dispose(): Promise<void>;
  /** The same, for `await using`. */
  [Symbol.asyncDispose](): Promise<void>;
}

/** From the first answer of the nodes until each of them has a vote, on a busy machine. */
const VOTES_WAIT = { boundMs: 30_000, everyMs: 50 };

/**
 * Resolves once every node has a vote: from then on the log survives the loss of any minority.
 * @throws Error that says what could not be started, and what helps; nothing is left running then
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
    // What else goes wrong now follows from the cause.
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
