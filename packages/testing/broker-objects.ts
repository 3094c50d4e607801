/** Deletes the exchanges and queues of a test log from a broker that outlives the log. */
import { connect } from 'amqplib';
import { planNodes } from '#launcher/node-plan';
import type { LauncherSettings } from '#launcher/options';
import { topologyOf } from '#protocol/topology';

/**
 * Deletes the exchanges and queues of a log whose nodes have stopped. A missing exchange or queue is no
 * error. The broker has already deleted the exclusive queues, when the nodes disconnected.
 * @param amqpUrls one address, or several separated by commas. Only the first is used.
 */
export async function deleteBrokerObjects(amqpUrls: string, settings: LauncherSettings): Promise<void> {
  const topology = topologyOf(settings.logName);
  const { entriesExchange, controlExchange, appendsQueue, rejectedAppendsQueue, committedStream } = topology;
  const backlogs = planNodes(settings).map(({ name }) => topology.entriesQueue(name));
  const connection = await connect(amqpUrls.split(',')[0] ?? '');
  try {
    const channel = await connection.createChannel();
    for (const queue of [...backlogs, appendsQueue, rejectedAppendsQueue, committedStream])
      await channel.deleteQueue(queue);
    for (const exchange of [entriesExchange, controlExchange]) await channel.deleteExchange(exchange);
  } finally {
    await connection.close();
  }
}
