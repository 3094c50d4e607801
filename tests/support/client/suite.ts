/**
 * The client's suite runs twice: `unit/packages/client/suite.system.test.ts` uses a master in the test's own
 * process, and `integration/client-streams.release.test.ts` uses a cluster.
 */

import { withoutFailoverPolicy } from '../without-failover';
import { badEntries } from './bad-entries';
import { checks } from './checks';
import { concurrency } from './concurrency';
import { consumers } from './consumers';
import { deployments } from './deployments';
import { emmett } from './emmett';
import { filters } from './filters';
import { positions } from './positions';
import { prefixes } from './prefixes';
import { standbys } from './standbys';
import { starts } from './starts';
import { statuses } from './statuses';
import { streams } from './streams';
import { subscriptions } from './subscriptions';
import type { Target } from './target';
import { times } from './times';
import { updates } from './updates';
import { values } from './values';
import { writers } from './writers';

export function clientSuite(target: Target) {
  withoutFailoverPolicy();
  describe('streams', () => streams(target));
  describe('a check', () => checks(target));
  describe('filters', () => filters(target));
  describe('several prefixes', () => prefixes(target));
  describe('a rejected append', () => writers(target));
  describe('an update', () => updates(target));
  describe('a subscription', () => subscriptions(target));
  describe('a standby', () => standbys(target));
  describe('the status', () => statuses(target));
  describe('a JSON view', () => values(target));
  describe('positions and unknown events', () => positions(target));
  describe('the Emmett store', () => emmett(target));
  describe('in a deployment', () => deployments(target));
  describe('with concurrency', () => concurrency(target));
  describe('a bad entry', () => badEntries(target));
  describe('a consumer', () => consumers(target));
  describe('a time', () => times(target));
  describe('the start', () => starts(target));
}
