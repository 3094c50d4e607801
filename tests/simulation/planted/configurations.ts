/**
 * Planted bugs in the rules by which the configuration changes, and by which what needs a majority is
 * answered. The step itself is a pure function of the product (configuration-change.ts); what is planted is
 * when it is taken, and how often at once.
 */

import { Leadership } from '#master/core/leadership/leadership';
import { nextConfiguration, type WantedConfiguration } from '#master/core/members/configuration-change';
import { Membership } from '#master/core/members/membership';
import type { MembersControl } from '#protocol/record';
import { replace } from '#simulator/planting';
import type { PlantedBug } from './planted-bug';

type Next = (configuration: MembersControl, wish: WantedConfiguration) => MembersControl | null;

function changesConfigurationBy(next: Next): () => () => void {
  return () =>
    replace(Membership.prototype, 'nextConfiguration', {
      value(commitIndex: number) {
        return next(this.configuration, this.wantedConfiguration(commitIndex));
      },
    });
}

/** Two steps in one record, if the first one does what `isSuch` says. */
function twoSteps(isSuch: (from: MembersControl, to: MembersControl) => boolean): Next {
  return (configuration, wish) => {
    const first = nextConfiguration(configuration, wish);
    if (first === null || !isSuch(configuration, first)) return first;
    return nextConfiguration(first, wish) ?? first;
  };
}

export const PLANTED_CONFIGURATION_BUGS: readonly PlantedBug[] = [
  {
    name: 'two voters added at once',
    seeds: 100,
    schedule: 'list changes',
    plant: changesConfigurationBy(
      twoSteps((from, to) => to.voters.length > from.voters.length && from.voters.length > 1),
    ),
  },
  {
    name: 'the next list does not wait for the commit of the last one',
    seeds: 100,
    schedule: 'list changes',
    plant: () =>
      replace(Leadership.prototype, 'canChangeConfiguration', {
        get() {
          return this.open;
        },
      }),
  },
  {
    name: 'w of a majority answered without commit',
    seeds: 1_200,
    wild: true,
    promotable: false,
    plant: () => replace(Leadership.prototype, 'needsCommit', { value: () => false }),
  },
];
