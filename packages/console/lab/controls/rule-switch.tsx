/**
 * Renders the switch "Without this rule", and a link to the rule in the code tour. A scene can teach a rule
 * of the protocol (../cluster/rules.ts). The switch replays the scene's current step with or without that
 * rule.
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
  const [isChecked, setChecked] = useState(isRemoved);
  useEffect(() => setChecked(isRemoved), [isRemoved]);
  const flip = (): void => {
    setChecked(!isChecked);
    // The URL may already equal `other`, because the button "Next" changes the step without changing the URL.
    // Assigning the same fragment would fire no `hashchange`.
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
          checked={isChecked}
          aria-checked={isChecked}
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
