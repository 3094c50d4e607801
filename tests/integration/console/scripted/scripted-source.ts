/**
 * A source without a cluster, for tests of the page: it shows the states that it is given, answers
 * as it is told, and notes what it was asked. It runs in the browser.
 */

import type { LogReader } from '#console/model/log-reader';
import {
  type AppendOutcome,
  type AppendRequest,
  type Biography,
  type ClusterSource,
  type Entry,
  Refusal,
  type WhatIf,
} from '#console/model/source';
import type { ClusterView, Faults } from '#console/model/view';
import { UnindexedReader } from '#tests/support/console-reader';

type Listener = Parameters<ClusterSource['subscribe']>[0];

export class ScriptedSource implements ClusterSource {
  readonly kind = 'live';
  /** Name and arguments of each request, oldest first. */
  readonly asked: (readonly unknown[])[] = [];
  /** Of every entry. */
  message = 'message';
  whatIfAnswer: WhatIf = { canElect: true, canCommit: true, writable: true, atRisk: null, why: 'Nothing is lost.' };
  private listener: Listener = () => undefined;
  private view: ClusterView | null = null;
  private refusal: Refusal | null = null;
  private outcomes: ((outcome: AppendOutcome) => void)[] = [];

  show(view: ClusterView): void {
    this.view = view;
    this.refusal = null;
    this.listener(view, null);
  }

  refuse(message: string, kind: Refusal['kind']): void {
    this.refusal = new Refusal(message, kind);
    this.listener(null, this.refusal);
  }

  /** Ends the newest append in flight. */
  answer(outcome: AppendOutcome): void {
    this.outcomes.pop()?.(outcome);
  }

  subscribe(listener: Listener): () => void {
    this.listener = listener;
    listener(this.view, this.refusal);
    return () => {
      this.listener = () => undefined;
    };
  }

  async useToken(token: string | null): Promise<void> {
    this.asked.push(['useToken', token]);
  }

  append(request: AppendRequest, signal: AbortSignal): Promise<AppendOutcome> {
    this.asked.push(['append', request]);
    return new Promise((resolve, reject) => {
      signal.addEventListener('abort', () => reject(new Error('aborted')));
      this.outcomes.push(resolve);
    });
  }

  async entries(node: string, from: number, limit: number): Promise<readonly Entry[]> {
    this.asked.push(['entries', node, from, limit]);
    const applied = this.view?.nodes.find(({ id }) => id === node)?.applied ?? 0;
    return Array.from({ length: Math.max(0, Math.min(limit, applied - from + 1)) }, (_, at) => ({
      seq: from + at,
      epoch: 1,
      id: `id-${from + at}`,
      ts: 1_770_000_000_000,
      message: `${this.message} ${from + at}`,
    }));
  }

  reader(id: string, signal: AbortSignal): LogReader {
    const node = this.view?.nodes.find((each) => each.id === id);
    if (node === undefined) throw new Refusal(`${id} is unknown.`);
    return new UnindexedReader(this, node, signal);
  }

  async history(seq: number): Promise<Biography | null> {
    this.asked.push(['history', seq]);
    const acks = [
      { node: 'secondary-1', ms: 2.1 },
      { node: 'secondary-2', ms: 3.4 },
    ];
    return { storedMs: 0.4, publishedMs: 0.5, confirmedMs: 1.2, acks, committedMs: 2.1 };
  }

  async whatIf(lost: readonly string[]): Promise<WhatIf> {
    this.asked.push(['whatIf', lost]);
    return this.whatIfAnswer;
  }

  async setFaults(node: string, change: Partial<Faults>): Promise<void> {
    this.asked.push(['setFaults', node, change]);
  }

  async stop(node: string): Promise<void> {
    this.asked.push(['stop', node]);
    throw new Refusal(`${node} cannot be stopped: the launcher does not answer.`);
  }

  async start(node: string): Promise<void> {
    this.asked.push(['start', node]);
  }

  async setPaused(node: string, isPaused: boolean): Promise<void> {
    this.asked.push(['setPaused', node, isPaused]);
  }
}
