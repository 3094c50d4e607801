/**
 * Renders the switch that replays the current step with or without the scene's rule, and a code tour link.
 */
import codeTour from 'virtual:code-tour';
import { useEffect, useState } from 'preact/hooks';
import type { RuleStatus } from '../play/calls';

interface RuleSwitchProps {
  readonly rule: RuleStatus;
  /** The link to the current step with the switch in its other position. */
  readonly other: string;
}

export function RuleSwitch({ rule: { id, name, statement, removal, isRemoved }, other }: RuleSwitchProps) {
  // The switch moves at once, before the worker has replayed the scene.
  const [isOn, setOn] = useState(isRemoved);
  useEffect(() => setOn(isRemoved), [isRemoved]);
  const flip = (): void => {
    setOn(!isOn);
    // "Next" does not change the URL, so the URL may already equal `other`. Assigning it would fire no event.
    if (location.hash === other) dispatchEvent(new HashChangeEvent('hashchange'));
    else location.hash = other;
  };
  return (
    <p class="lab-rule">
      <span id="lab-rule" class="lab-rule-statement">
        Rule: {statement}
      </span>
      <label>
        <input
          type="checkbox"
          role="switch"
          checked={isOn}
          aria-checked={isOn}
          aria-describedby="lab-rule"
          onChange={flip}
        />{' '}
        Without this rule
      </label>
      <a href={`${codeTour}#${id}`} target={codeTour === '' ? undefined : '_blank'} rel="noopener">
        Code tour: {name}
      </a>
      {isRemoved && <span class="lab-rule-removal">{removal}</span>}
    </p>
  );
}
