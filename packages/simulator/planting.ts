/**
 * Provides helpers that plant a bug in a state machine without changing its source. The tests in
 * tests/simulation/planted use them to prove that the simulation finds such bugs.
 */
import { type SecondaryParts, secondaryParts } from '#secondary/core/parts';
import { SecondaryMachine } from '#secondary/core/secondary';
import { type Cores, REAL_CORES } from './model/world';

type Step = SecondaryMachine['step'];

/**
 * Returns cores whose secondaries run a changed `step` function.
 * @param change takes the real `step` and the parts of the machine, and returns the function to run instead
 */
export function secondariesThat(change: (step: Step, parts: SecondaryParts) => Step): Cores {
  return {
    ...REAL_CORES,
    secondary: (settings, start) => {
      const parts = secondaryParts(settings, start);
      const machine = new SecondaryMachine(parts);
      return {
        view: machine.view,
        hasSpace: true,
        set erasure(erasure: SecondaryMachine['erasure']) {
          machine.erasure = erasure;
        },
        step: change((now, event) => machine.step(now, event), parts),
      };
    },
  };
}

/**
 * Replaces a method or getter of a class.
 * @returns a function that restores the original
 */
export function replace<Type extends object>(
  prototype: Type,
  name: keyof Type & string,
  descriptor: PropertyDescriptor & ThisType<Type>,
): () => void {
  const former = Object.getOwnPropertyDescriptor(prototype, name);
  if (former === undefined) throw new Error(`there is no ${name} to replace`);
  Object.defineProperty(prototype, name, { ...descriptor, configurable: true });
  return () => void Object.defineProperty(prototype, name, former);
}
