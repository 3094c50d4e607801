/** Reads a secondary's settings from its environment variables, and defines their defaults and limits. */
import {
  DURATION_MS_MAX,
  NODE_RELATIONS,
  type NodeSettings,
  nodeFields,
  nodeSettings,
  withNodeDefaults,
} from '#process/node-settings';
import { flagField, rateField, wholeNumberField } from '#process/setting-fields';
import { type Environment, readSettings, type SettingFields } from '#process/settings';
import { type FaultSettings, NO_FAULTS } from './faults/settings';

export interface SecondarySettings extends NodeSettings {
  /** The injected faults with which the node starts. They apply even if `faultInjection` is false. */
  readonly faults: FaultSettings;
  /** Whether `GET /faults` and `PUT /faults` are served. */
  readonly faultInjection: boolean;
}

/** The environment variables. config-texts.ts describes them. */
export const SECONDARY_FIELDS = {
  ...nodeFields({ httpPort: 8001 }),
  DELAY_MS: wholeNumberField({ unit: 'ms', min: 0, max: DURATION_MS_MAX, fallback: 0 }),
  FAIL_RATE: rateField(0),
  FAULT_INJECTION: flagField(false),
} satisfies SettingFields;

/** Returns the value of each variable. Throws a `ConfigError` that names every invalid setting. */
export function secondaryValues(environment: Environment = process.env) {
  return withNodeDefaults(readSettings(environment, SECONDARY_FIELDS, NODE_RELATIONS));
}

/** Reads a secondary's settings. Throws a `ConfigError` that names every invalid setting. */
export function readSecondarySettings(environment: Environment = process.env): SecondarySettings {
  const values = secondaryValues(environment);
  return Object.freeze({
    ...nodeSettings(values, { environment, fields: SECONDARY_FIELDS }),
    faults: Object.freeze({ ...NO_FAULTS, delayMs: values.DELAY_MS, failRate: values.FAIL_RATE }),
    faultInjection: values.FAULT_INJECTION,
  });
}
