/** Says what the lab is, and invites a first-time visitor to play the first scene. */
import type { SceneTitle } from '../play/calls';

export function Invitation({ first }: { readonly first: SceneTitle }) {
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
