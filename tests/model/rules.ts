/**
 * The rules that the model runs on. Those that the product has as pure functions are these
 * functions; the others are written down here, one each, as the design says them. A planted change
 * replaces one of them, and the search must find what that breaks.
 */
import { isTornBootstrap, mayBootstrap } from '#master/core/election/bootstrap';
import { type HeardLog, HeardLogs } from '#master/core/election/heard-logs';
import { nextConfiguration } from '#master/core/members/configuration-change';
import { extendsLog, type Identity, isForeign, isPrefixOf } from '#protocol/identity';
import { isAtLeastAsUpToDate, type LogEnd } from '#protocol/log/outline';
import type { MembersControl } from '#protocol/record';
import { sameVoter } from '#protocol/voters';
import { endFields } from '#protocol/wire/messages';
import { commonLength, type Log } from './log';
import { type Folder, identityOf, type Leadership, type ModelNode } from './state';

interface Candidate {
  readonly log: Log;
  readonly identity: Identity | null;
}

export const REAL_RULES = {
  mayBootstrap,
  isTornBootstrap,
  nextConfiguration,
  isForeign,
  /** Is a voter of a configuration this very node, with the store that it has now? */
  sameVoter,

  /** May a node follow a master with this identity, as far as the identities go? */
  mayFollow(node: Identity | null, master: Identity | null): boolean {
    return isPrefixOf(node, master);
  },

  /**
   * Does a node's hard state forbid it to follow this leader? An epoch binds within its log, and a later
   * branch is above all of them.
   */
  isBound(node: Folder, master: Identity | null, { epoch, id }: Pick<Leadership, 'epoch' | 'id'>): boolean {
    const own = identityOf(node);
    if (own === null ? master !== node.hardStateLog : extendsLog(master ?? '', own)) return false;
    return node.hardStateEpoch > epoch || (node.hardStateEpoch === epoch && node.hardStateReign !== id);
  },

  /** Does this voter vote for the candidate, if its hard state allows that? */
  grants(voter: Folder, candidate: Candidate): boolean {
    if (!isPrefixOf(identityOf(voter), candidate.identity)) return false;
    const { log } = candidate;
    return isAtLeastAsUpToDate(endOf(log), endOf(voter.log)) && log.length >= voter.commit;
  },

  /**
   * May a candidate take the log of a node that it has heard? `adoptable`: the later one of which it has
   * heard enough.
   */
  mayAdopt(candidate: Folder, source: Folder, adoptable: Identity | null, isNamed: boolean): boolean {
    const [own, theirs] = [identityOf(candidate), identityOf(source)];
    if (theirs === null || theirs !== source.log.identity) return false;
    return theirs === own || (isPrefixOf(own, theirs) && (isNamed || theirs === adoptable));
  },

  /**
   * Does the only voter hear of more of its log than it has? It lacks what it once had, then, and
   * becomes another store.
   */
  isRolledBack(own: Log, bestHeard: () => HeardLog | null): boolean {
    const best = own.configuration?.voters.length === 1 ? bestHeard() : null;
    return best !== null && !isAtLeastAsUpToDate(endOf(own), best.end);
  },

  /**
   * Returns the length to which a follower truncates its log to agree with its master. Null means that the
   * follower says that its log differs, and truncates nothing.
   */
  truncateTo(node: Folder, common: number): number | null {
    return common < node.commit ? null : common;
  },

  /** Up to where two logs agree, as a node with `source` tells by its epoch history. */
  common(own: Folder, source: Folder): number {
    return commonLength(own.log, source.log);
  },

  /** Does a snapshot replace a log that was not compared with it? */
  installsUnchecked: false,

  /** What a snapshot makes of a folder: the log as it is at the source's base, and no record. */
  install(_own: Folder, source: Folder): Pick<Folder, 'log' | 'base'> {
    return { log: source.log.prefix(source.base), base: source.base };
  },

  /** The newest configuration, as a node knows it that may have dropped its record. */
  configurationOf({ log }: Folder): MembersControl | null {
    return log.configuration;
  },

  /** How many records a node may drop: a trim counts once the disk says that it is committed. */
  dropsUpTo({ log, commit }: ModelNode): number {
    return log.prefix(commit).trimmed;
  },

  /** Does a node hold what it says for this master: is its ack one? */
  counts(node: Folder, master: Log, reign: string): boolean {
    return node.hardStateReign === reign && isPrefixOf(identityOf(node), master.identity);
  },

  /** From which log a force may begin a branch. */
  mayForce(best: Log): boolean {
    return best.configuration !== null;
  },
};

export type Rules = typeof REAL_RULES;

/** What a master knows that has heard these nodes: the product's own book of it. */
export function heardLogs(nodes: readonly { readonly name: string; readonly folder: Folder }[]): HeardLogs {
  const heard = new HeardLogs(Number.POSITIVE_INFINITY);
  for (const { name, folder } of nodes) {
    const { log, store, hardStateEpoch: epoch, hardStateReign: reign } = folder;
    const voteRequest = { granted: false, claimed: epoch, storeKind: 'disk' } as const;
    const voters = [...(log.configuration?.voters ?? [])];
    const end = endFields(endOf(log), log.length);
    heard.record(0, {
      type: 'vote',
      epoch,
      reign,
      log: identityOf(folder),
      node: name,
      store,
      ...voteRequest,
      ...end,
      voters,
    });
  }
  return heard;
}

/** Is there more of this log in `a` than in `b`? */
export function isAhead(a: Log, b: Log): boolean {
  return isAtLeastAsUpToDate(endOf(a), endOf(b)) && !isAtLeastAsUpToDate(endOf(b), endOf(a));
}

export function endOf({ length, lastEpoch, lastReign, identity }: Log): LogEnd {
  return { index: length, epoch: lastEpoch, reign: lastReign, log: identity };
}
