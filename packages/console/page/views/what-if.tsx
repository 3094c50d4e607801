/**
 * Shows the panel "What if", which asks the source what would remain of the log if the ticked nodes were lost
 * together with their disks.
 */
import { useEffect, useState } from 'preact/hooks';
import { type WhatIf as Answer, Refusal } from '#console/model/source';
import type { ClusterView } from '#console/model/view';
import { count, range } from '../format';
import { Panel } from '../parts/panel';
import { StateMark } from '../parts/state-mark';
import { useConsole } from '../state/console-state';
import { inOrder } from '../state/node-states';

/** The pause before the question is asked again, because the answer changes with the log. */
const POLL_MS = 2000;

export function WhatIf({ view }: { readonly view: ClusterView }) {
  const [lost, setLost] = useState<readonly string[]>([]);
  const nodes = inOrder(view.nodes.filter(({ state }) => state !== 'removed')).map(({ id }) => id);
  const answer = useAnswer(lost.filter((node) => nodes.includes(node)));
  return (
    <Panel title="What if" area="area-what-if">
      <fieldset class="ticks">
        <legend class="hidden">Nodes that are lost, with their disks</legend>
        {nodes.map((node) => (
          <label key={node} class="tick">
            <input
              type="checkbox"
              checked={lost.includes(node)}
              onChange={({ currentTarget: { checked } }) =>
                setLost(checked ? [...lost, node] : lost.filter((each) => each !== node))
              }
            />
            <bdi>{node}</bdi>
          </label>
        ))}
      </fieldset>
      <output class="what-if">
        {answer === null && (
          <p class="empty">Tick nodes to see what would be left if they were lost, disks included.</p>
        )}
        {typeof answer === 'string' && <p>{answer}</p>}
        {answer !== null && typeof answer !== 'string' && <Consequences answer={answer} />}
      </output>
    </Panel>
  );
}

function Consequences({ answer: { canElect, canCommit, writable, atRisk, why } }: { readonly answer: Answer }) {
  return (
    <>
      <ul class="verdicts">
        <Verdict holds={canElect} yes="Can elect a master" no="Cannot elect a master" />
        <Verdict holds={canCommit} yes="Can commit" no="Cannot commit" />
        <Verdict holds={writable} yes="Accepts appends" no="Refuses appends" />
        <Verdict
          holds={atRisk === null}
          yes="Loses no entry"
          no={atRisk === null ? '' : `Could lose ${count(atRisk.count)} (${range(atRisk)})`}
        />
      </ul>
      <p class="quiet">{why}</p>
    </>
  );
}

function Verdict({ holds, yes, no }: { readonly holds: boolean; readonly yes: string; readonly no: string }) {
  return (
    <li>
      <StateMark tone={holds ? 'good' : 'bad'} />
      {holds ? yes : no}
    </li>
  );
}

/**
 * Polls the source for the consequences of losing these nodes. Returns null if no node is ticked or the first
 * answer has not arrived, and the reason as a string if the source refuses to answer.
 */
function useAnswer(lost: readonly string[]): Answer | string | null {
  const { source } = useConsole();
  const [answer, setAnswer] = useState<Answer | string | null>(null);
  // `lost` is a new array at every render. The effect depends on its JSON text, so that polling restarts only
  // when the nodes change.
  const question = JSON.stringify(lost);
  useEffect(() => {
    const asked = JSON.parse(question) as readonly string[];
    if (asked.length === 0) return setAnswer(null);
    let isCancelled = false;
    let timer: ReturnType<typeof setTimeout> | undefined;
    const ask = async () => {
      const found = await source.whatIf(asked).catch(reasonOf);
      if (isCancelled) return;
      setAnswer(found);
      timer = setTimeout(() => void ask(), POLL_MS);
    };
    void ask();
    return () => {
      isCancelled = true;
      clearTimeout(timer);
    };
  }, [source, question]);
  return answer;
}

function reasonOf(error: unknown): string {
  if (error instanceof Refusal) return error.message;
  throw error;
}
