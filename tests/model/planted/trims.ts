/** Changes of the rules by which a log loses its beginning, each of which loses more than that. */
import type { PlantedChange } from '../planted-change';
import { REAL_RULES } from '../rules';
import { SMALL } from '../setups';

const most = { ...SMALL.most, entries: 2, trims: 1 };

export const PLANTED_TRIMS: readonly PlantedChange[] = [
  {
    name: 'drops what a trim names before the trim is committed',
    rules: { ...REAL_RULES, dropsUpTo: ({ log }) => log.trimmed },
    setup: { ...SMALL, most: { ...most, losses: 0 } },
    start: 'grown',
    depth: 4,
    breaks: 'not trimmed',
    under: [],
  },
  {
    name: 'drops what a trim names before the disk says that it is committed',
    rules: {
      ...REAL_RULES,
      dropsUpTo: ({ log, commit, leadership }) => log.prefix(leadership?.commit ?? commit).trimmed,
    },
    setup: { ...SMALL, standby: true, most: { ...most, entries: 1, epochs: 2, losses: 0, forces: true } },
    start: 'trimmed',
    depth: 6,
    isExcused: true,
    breaks: 'hole',
    under: ['forced'],
  },
  {
    name: 'forgets the configuration with its record',
    rules: {
      ...REAL_RULES,
      configurationOf: ({ log, base }) => (log.configurationIndex <= base ? null : log.configuration),
    },
    setup: { ...SMALL, most: { ...most, losses: 0 } },
    start: 'trimmed',
    depth: 4,
    breaks: 'stuck',
    under: [],
  },
  {
    name: 'forgets the epochs of the records that are gone',
    rules: {
      ...REAL_RULES,
      common(own, source) {
        const common = REAL_RULES.common(own, source);
        return common < source.base ? 0 : common;
      },
    },
    setup: { ...SMALL, most: { ...most, losses: 1 } },
    start: 'trimmed',
    depth: 5,
    breaks: 'stuck',
    under: ['anyLost'],
  },
  {
    name: 'installs the beginning of a snapshot alone',
    rules: { ...REAL_RULES, install: (own, { base }) => ({ log: own.log, base }) },
    setup: { ...SMALL, most: { ...most, losses: 0 } },
    start: 'trimmed',
    depth: 4,
    breaks: 'hole',
    under: [],
  },
  {
    name: 'installs a snapshot without a comparison of the logs',
    rules: { ...REAL_RULES, installsUnchecked: true },
    setup: { ...SMALL, standby: true, most: { ...most, losses: 0, forces: true } },
    start: 'a trimmed branch',
    depth: 3,
    breaks: 'cut below commit',
    under: ['forced'],
  },
];
