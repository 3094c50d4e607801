/**
 * Records the steps of a run. A hash over all steps shows whether two runs of a seed were the same, and a
 * sample of recent steps is kept for the report of a failure.
 */

import type { Shown } from './model/sim-process';

interface Step {
  readonly at: number;
  readonly node: string;
  readonly event: { readonly type: string };
  readonly effects: readonly { readonly do: string }[];
  readonly state: string | null;
}

const STEPS_KEPT = 600;
const FNV_OFFSET_BASIS = 0x811c9dc5;
const FNV_PRIME = 0x01000193;

export class RunTrace {
  hash = FNV_OFFSET_BASIS;
  steps = 0;
  /** The number of steps, not counting ticks that had no effect. */
  busySteps = 0;
  /** If true, every step but an idle tick is kept, with the node's state after it. This is slow. */
  keepsEveryStep = false;
  private readonly kept: Step[] = [];
  private readonly codes = new Map<string, number>();

  record(
    at: number,
    step: { node: string; event: { type: string }; effects: readonly { do: string }[] },
    shown: Shown,
  ): void {
    this.steps += 1;
    const { node, event, effects } = step;
    this.mix(at);
    this.mix(this.codeOf(node));
    this.mix(this.codeOf(event.type));
    for (const effect of effects) this.mix(this.codeOf(effect.do));
    this.mix(shown.outline.lastIndex);
    this.mix(shown.outline.lastEpoch);
    this.mix(shown.durableIndex);
    this.mix(shown.commit);
    if (event.type === 'tick' && effects.length === 0) return;
    this.busySteps += 1;
    const kept = { at, node, event, effects, state: this.keepsEveryStep ? `${shown}` : null };
    if (this.keepsEveryStep || this.kept.length < STEPS_KEPT) this.kept.push(kept);
    else this.kept[this.steps % STEPS_KEPT] = kept;
  }

  /**
   * Records something other than a step, such as a fault. Of its text, only the first word enters the hash.
   */
  note(at: number, what: string): void {
    this.mix(at);
    this.mix(this.codeOf(what.split(' ')[0] ?? ''));
    const kept = { at, node: '---', event: { type: what }, effects: [], state: null };
    if (this.keepsEveryStep || this.kept.length < STEPS_KEPT) this.kept.push(kept);
    // The slot `steps % STEPS_KEPT` may hold the latest step, so the note takes a slot a little further on.
    else this.kept[(this.steps + 7) % STEPS_KEPT] = kept;
  }

  lines(): string[] {
    const ordered = [...this.kept].sort((a, b) => a.at - b.at);
    return ordered.map(({ at, node, event, effects, state }) => {
      const line = `${at} ${node} ${brief(event)} → ${effects.map(brief).join(' | ')}`;
      return state === null ? line : `${line}\n        ${state}`;
    });
  }

  private mix(value: number): void {
    this.hash = Math.imul(this.hash ^ value, FNV_PRIME) >>> 0;
  }

  private codeOf(word: string): number {
    const known = this.codes.get(word);
    if (known !== undefined) return known;
    let code = FNV_OFFSET_BASIS;
    for (let at = 0; at < word.length; at += 1) code = Math.imul(code ^ word.charCodeAt(at), FNV_PRIME);
    this.codes.set(word, code);
    return code;
  }
}

/** Describes an event or an effect in one line, with each record as its position, `index@epoch`. */
function brief(thing: object): string {
  const text = JSON.stringify(thing, (key, value: unknown) => {
    if (key === 'records' && Array.isArray(value))
      return (value as { index: number; epoch: number }[]).map(({ index, epoch }) => `${index}@${epoch}`).join(',');
    return key === 'ts' || key === 'httpUrl' || key === 'random' ? undefined : value;
  });
  return text.replaceAll('"', '').slice(0, 400);
}
