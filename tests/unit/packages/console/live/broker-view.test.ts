/** Links to the management UI, from a node's settings to the view. */
import { brokerView } from '#console/live/cluster-view';
import { managementOf } from '#node/state/node-facts';

test.each([
  ['amqp://u:p@mq', 'http://u:secret@mq:15672', null, 'http://mq:15672/#/queues/%2F/orders.entries.s1'],
  ['amqp://mq/a%2Fb', 'http://mq', 'https://u:secret@ui/mq', 'https://ui/mq/#/queues/a%2Fb/orders.entries.s1'],
  ['amqp://mq', null, null, null],
])('%s, managed at %s and published at %s', (amqpUrl, managementUrl, managementPublicUrl, url) => {
  const management = managementOf({ urls: [amqpUrl], managementUrl, managementPublicUrl });
  expect(brokerView({ logName: 'orders', management }, ['s1']).queues).toEqual({
    s1: { name: 'orders.entries.s1', url },
  });
});
