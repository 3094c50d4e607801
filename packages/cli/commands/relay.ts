/**
 * Defines `rlog relay`, which publishes committed entries to a RabbitMQ topic exchange. This file checks the
 * options, and ../consumer/relay/relay.ts runs the relay.
 */
import { BrokerAddresses } from '#amqp/addresses';
import { Authorities } from '#amqp/authorities';
import { isShortString } from '#master/broker/short-string';
import { readCertificates } from '#process/certificate-files';
import { defineProgram, flag, option, selector } from '#process/cli/program';
import {
  brokerUrlsField,
  brokerUrlsFileField,
  pathField,
  textField,
  wholeNumberField,
  wordField,
} from '#process/setting-fields';
import { streamNameFault } from '#protocol/stream';
import { defineCommand, given, numberField } from '../command-line/command';
import { FILTER_OPTIONS, filterIn } from '../command-line/entry-options';
import { RelayReport } from '../consumer/relay/report';
import { EXIT, WrongUse } from '../io/outcome';

const START_AT = ['oldest', 'now'] as const;
const IN_FLIGHT_MAX = 1_000;

export const RELAY = defineCommand(
  defineProgram({
    does: 'Publishes committed entries to a RabbitMQ topic exchange.',
    synopsis: ['rlog relay NAME --exchange X [options]'],
    options: {
      '--exchange': option('X', 'the topic exchange; declared durable if it is missing', textField(null)),
      ...FILTER_OPTIONS,
      '--from': selector('SEQ', 'skip unpublished entries below this seq, also after a rewind', numberField(1)),
      '--start-at': option('WHERE', 'oldest or now; applies only without a stored position', wordField(START_AT, null)),
      '--allow-wider-input': flag('keep the position after adding a type or a prefix, or shortening one'),
      '--in-flight': option(
        'N',
        'unconfirmed messages at a time; above 1, a refusal can change the order (1)',
        wholeNumberField({ min: 1, max: IN_FLIGHT_MAX, fallback: 1 }),
      ),
      '--wait-for-binding': flag('hold an unroutable entry until a queue is bound for it (the default)'),
      '--drop-unroutable': flag('drop and report unroutable entries instead'),
      '--category-separator': option('TEXT', "what ends the category in a stream's name (-)", textField('-')),
      '--amqp': option('URL', 'broker URLs, comma-separated (AMQP_URL)', brokerUrlsField(''), { variable: 'AMQP_URL' }),
      '--amqp-file': option('FILE', 'read them from this file instead (AMQP_URL_FILE)', brokerUrlsFileField(), {
        variable: 'AMQP_URL_FILE',
      }),
      '--amqp-ca': option('FILE', 'CA certificates for the broker (AMQP_CA_FILE)', pathField(), {
        variable: 'AMQP_CA_FILE',
      }),
    },
    operands: { min: 1, max: 1, rule: 'the name of the relay is needed; its position is stored under it' },
    notes: `Publishes in order and at least once, with the routing key CATEGORY.TYPE. The category is the stream's
name up to the separator, and "_" stands for a missing stream or type. Further relays with the same
NAME are standbys.

An entry that no queue is bound for is unroutable. The relay holds it and all later entries until a
queue is bound, and says so on standard error. If you bind only some keys, add --drop-unroutable.

It retries through outages of the broker and the log. SIGTERM or Ctrl-C stops it with exit code 0.
See docs/amqp.md.

Example:
  AMQP_URL=amqp://rlog:rlog@127.0.0.1:5690 rlog relay orders-out --exchange events --prefix order-`,
  }),
  async ({ values, operands: [name = ''] }, context) => {
    const { '--exchange': exchange, '--amqp-file': urlsFile, '--amqp-ca': caFile } = values;
    const urls = urlsFile?.current() ?? values['--amqp'];
    const start = given({ from: values['--from'], startAt: values['--start-at'] });
    const input = { ...filterIn(values), ...start, allowWiderInput: values['--allow-wider-input'] };
    const { '--in-flight': inFlight, '--wait-for-binding': holds, '--drop-unroutable': drops } = values;
    const categorySeparator = values['--category-separator'] || '-';
    if (holds && drops) throw new WrongUse('--wait-for-binding and --drop-unroutable are mutually exclusive');
    const publishing = { inFlight, dropsUnroutable: drops, categorySeparator };
    const fault = streamNameFault(name);
    if (fault !== null) throw new WrongUse(`the name of a relay ${fault}`);
    // A relay stores its position in the stream of its own name.
    if (input.stream === name) throw new WrongUse('the relay needs another name than the stream that it reads');
    if (!isShortString(exchange)) throw new WrongUse('--exchange is needed, with a name of at most 255 bytes');
    // The default of `--amqp` is a list with one empty URL.
    if (urls.includes('')) throw new WrongUse('the broker is not named: set AMQP_URL, or add --amqp');
    if (caFile !== null) checkCertificates(caFile);
    const report = new RelayReport(context);
    const broker = { brokers: new BrokerAddresses(urls, urlsFile), authorities: new Authorities(caFile, report.trace) };
    await context.host.interruptible(async (signal) => {
      // The AMQP library takes time to load, and most commands do not need it.
      const { Relay } = await import('#cli/consumer/relay/relay');
      const relay = new Relay({ name, exchange, input, ...publishing, ...broker }, context, report, signal);
      await relay.run().finally(() => report.sayDropped());
    });
    const { counts, held } = report;
    const totals = [`${counts.published} published`, `${counts.unroutable} unroutable`];
    const holding = held === null ? [] : [`held at ${held}`];
    const sentence = `Stopped: ${[...totals, ...holding].join(', ')}.`;
    await context.output.row(
      { ...counts, ...given({ held }) },
      [...totals, `up to ${counts.last}`, ...holding],
      sentence,
    );
    return EXIT.done;
  },
);

function checkCertificates(file: string): void {
  try {
    readCertificates(file);
  } catch (error) {
    throw new WrongUse(`--amqp-ca cannot be used: ${(error as Error).message}`);
  }
}
