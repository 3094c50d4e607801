/**
 * Renders the panels that the lab adds to the console: the simulated clock, the scenes, the messages in
 * flight, and more faults than a live cluster offers.
 */

import { useEffect, useLayoutEffect, useState } from 'preact/hooks';
import type { ClusterSource } from '../model/source';
import { sentence } from '../page/format';
import { Lanes } from '../page/lanes/lanes';
import { useConsole } from '../page/state/console-state';
import type { Setup } from './cluster/setup';
import { BrokerControls } from './controls/broker-controls';
import { ClusterForm } from './controls/cluster-form';
import { ForceOffer } from './controls/force-offer';
import { NetworkMap } from './controls/network-map';
import { NodeControls } from './controls/node-controls';
import { RunReport } from './controls/run-report';
import { SceneBar } from './controls/scene-bar';
import { TimeBar } from './controls/time-bar';
import { useAct } from './controls/use-act';
import { LabSource } from './lab-source';
import { LastSteps } from './last-steps';
import type { LabStatus, SceneTitle } from './play/calls';
import { TrafficView } from './traffic-view';
import './controls/controls.css';
import './controls/scenes.css';

/** Renders the lab's panels, or nothing if `source` was not made by `createLabSource()`. */
export function LabControls({ source }: { readonly source: ClusterSource }) {
  return source instanceof LabSource ? <Controls lab={source} /> : null;
}

function Controls({ lab }: { readonly lab: LabSource }) {
  const [showsFaults, setShowsFaults] = useState(false);
  const [status, setStatus] = useState(lab.status);
  useEffect(() => lab.subscribe(() => setStatus(lab.status)), [lab]);
  const [titles, setTitles] = useState<readonly SceneTitle[]>([]);
  const act = useAct(lab);
  useEffect(() => act(async () => setTitles(await lab.call('scenes'))), [lab]);
  const state = useConsole();
  const view = state.view.value;
  // The selected entry and the notices concern the cluster that was shown before.
  useEffect(() => {
    state.cell.value = null;
    state.notices.value = [];
  }, [state, status?.openings]);
  // The page's font size depends on the number of nodes (controls/scenes.css).
  const nodeCount = view?.nodes.length ?? 0;
  useLayoutEffect(() => document.documentElement.style.setProperty('--lab-nodes', `${nodeCount}`), [nodeCount]);
  if (status === null || view === null) return null;
  const { setup } = status;
  const [firstScene] = titles;
  return (
    <>
      <section class="panel lab" aria-labelledby="lab-title">
        <h2 id="lab-title" class="hidden">
          Lab
        </h2>
        {lab.problem !== null && (
          <p class="lab-problem" role="alert">
            {sentence(lab.problem)} A new cluster was started instead.
          </p>
        )}
        {status.isUntouched && firstScene !== undefined && <Invitation first={firstScene} />}
        <TimeBar lab={lab} status={status} />
        {status.limit !== null && (
          <p class="lab-problem" role="alert">
            {status.limit} Rewind with the slider, or <a href={startOf(setup)}>start this cluster again</a>.
          </p>
        )}
        <SceneBar lab={lab} titles={titles} scene={status.scene} />
        {status.scene === null && setup?.without !== undefined && (
          <p class="lab-problem">This cluster still runs without the rule “{setup.without}”.</p>
        )}
        <TrafficView key={status.openings} lab={lab} status={status} view={view}>
          {setup !== null && (
            <button
              type="button"
              class="button-small"
              aria-expanded={showsFaults}
              aria-controls="lab-break"
              onClick={() => setShowsFaults(!showsFaults)}
            >
              Break things
            </button>
          )}
        </TrafficView>
        {setup !== null && showsFaults && (
          <div id="lab-break" class="lab-break">
            <NetworkMap lab={lab} status={status} />
            <NodeControls lab={lab} nodes={status.nodes} />
            <BrokerControls lab={lab} status={status} />
          </div>
        )}
        {status.force !== null && <ForceOffer lab={lab} force={status.force} />}
        <RunReport status={status} />
      </section>
      {/* The lanes clear their cached entries when the log id changes, but scenes with the same seed have the
          same log id. The key gives each scene new lanes. */}
      <Lanes key={status.openings} view={view} />
      <LastSteps status={status} />
      <section class="panel lab-tools" aria-label="Cluster">
        <div class="lab-line">
          <ClusterForm key={`${setup?.nodes} ${setup?.leaders}`} setup={setup ?? DEFAULT_FORM_SETUP} />
          <p class="quiet lab-rules">{describeChecks(status)}</p>
        </div>
      </section>
    </>
  );
}

/** The setup that the form offers while the lab replays a run of `npm run sim`, which has no setup. */
const DEFAULT_FORM_SETUP: Setup = { seed: 0, nodes: 3, leaders: 'master' };

/** Returns the link to a new cluster of the same kind, without any acts. */
function startOf(setup: Setup | null): string {
  const { nodes, leaders, seed } = setup ?? DEFAULT_FORM_SETUP;
  return `#lab?nodes=${nodes}&leaders=${leaders}&seed=${seed}`;
}

/** Returns the sentence that says which invariants are checked, and whether one is violated. */
function describeChecks({ setup, failure, whyPartlyChecked }: LabStatus): string {
  if (setup?.without !== undefined) return 'A rule is removed, so the invariants of the log are not checked.';
  if (failure !== null) return 'An invariant is violated. This should never happen: please report the link.';
  if (whyPartlyChecked === null) return 'Every step is checked against the invariants of the log. None is violated.';
  return `${whyPartlyChecked}. Since then, only the invariants that hold after any loss are checked. None is violated.`;
}

/** Says what the lab is, and invites a first-time visitor to play the first scene. */
function Invitation({ first }: { readonly first: SceneTitle }) {
  return (
    <section class="lab-invitation" aria-labelledby="lab-invitation">
      <h3 id="lab-invitation">See how a replicated log works</h3>
      <p>
        A master copies every entry to its secondaries through RabbitMQ. Here the real replication code runs on a
        simulated network, and short scenes show what happens when messages get lost and nodes fail.
      </p>
      <p class="lab-line">
        <a class="lab-start" href={`#lab?scene=${first.id}`}>
          Play the first scene: {first.title}
        </a>
        <span class="quiet">Or experiment with the cluster below: send an entry, and break things.</span>
      </p>
    </section>
  );
}
