/** Shows a stream's version and, for a consumer's stream, its position and lag. */

import type { NodeView } from '#console/model/view';
import type { ConsumerInput } from '#protocol/consumer-input';
import { count } from '../format';
import { Waiting } from '../streams/consumers';
import { inputLink, inputText } from '../streams/input';
import { useClock } from '../streams/use-clock';
import { useConsumers } from '../streams/use-consumers';
import { Refused } from './refused';
import { useRead } from './use-read';

export function StreamFacts({ node, stream }: { readonly node: NodeView; readonly stream: string }) {
  const readConsumers = useConsumers(stream);
  const { value, refusal } = useRead({
    node,
    subject: [stream],
    // A changed revision repeats the read. `useClock` changes it periodically, even in an idle log.
    revision: `${node.first} ${node.commit} ${useClock()}`,
    async run(reader) {
      const info = await reader.stream(stream);
      const [consumer] = info.position === null ? [] : (await readConsumers(reader)).consumers;
      return { ...info, consumer };
    },
  });
  if (value === undefined || refusal !== undefined) return <Refused refusal={refusal} />;
  const { version, firstVersion, position, consumer } = value;
  return (
    <ul class="stream-facts" aria-label="Stream state">
      <li>
        {position === null ? 'Stream' : 'Consumer'} <b>{stream}</b>
      </li>
      <li>
        Committed version <b>{count(version)}</b>
      </li>
      {firstVersion > 1 && (
        <li>
          Trimmed up to version <b>{count(firstVersion - 1)}</b>
        </li>
      )}
      {position !== null && (
        <li>
          Position <b>{count(position)}</b>
        </li>
      )}
      {consumer?.trimmed === true && (
        <li>
          Lag <b>unknown: entries after the position were trimmed</b>
        </li>
      )}
      {consumer?.trimmed === false && (
        <>
          <li>
            Lag{' '}
            <b>
              {consumer.lagExact ? '' : 'at most '}
              {count(consumer.lag)}
            </b>
          </li>
          {consumer.input !== null && <Input input={consumer.input} />}
          {consumer.lag > 0 && (
            <li>
              Waiting <Waiting consumer={consumer} />
            </li>
          )}
        </>
      )}
    </ul>
  );
}

function Input({ input }: { readonly input: ConsumerInput }) {
  const text = <bdi>{inputText(input)}</bdi>;
  const link = inputLink(input);
  return <li>Reads {link === null ? text : <a href={link}>{text}</a>}</li>;
}
