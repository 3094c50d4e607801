/**
 * Reads the settings of a promotable node. It can take either role, so it needs the settings of both a master
 * and a secondary, which are read from one environment.
 */

import { type MasterSettings, masterValues, readMasterSettings } from '#master/config';
import { isWord } from '#process/setting-fields';
import { type Environment, readTogether } from '#process/settings';
import { readSecondarySettings, type SecondarySettings, secondaryValues } from '#secondary/config';

/** The role in which the process was started. It decides the defaults of `NODE_ID` and `HTTP_PORT`. */
export type FirstRole = 'master' | 'secondary';

export interface PromotableSettings {
  readonly master: MasterSettings;
  readonly secondary: SecondarySettings;
}

/** Returns whether PROMOTABLE is true. An invalid value is reported later, when all settings are read. */
export function isPromotable(environment: Environment = process.env): boolean {
  return isWord(environment.PROMOTABLE, 'true');
}

/**
 * Reads the settings of both roles. A node that is started as a secondary becomes a standby in the master's
 * role, so it can take a log over but does not bootstrap one. Throws a `ConfigError` that names every fault
 * of either role once.
 */
export function readPromotableSettings(first: FirstRole, environment: Environment = process.env): PromotableSettings {
  const withDefaults = withDefaultsOf(first, environment);
  const [master, secondary] = readTogether(
    () => readMasterSettings(withDefaults),
    () => readSecondarySettings(withDefaults),
  );
  // Both roles share the objects that hold the credentials, so that a role change cannot bring back a
  // credential that has been replaced.
  const { http, broker, warnings } = master;
  return { master: { ...master, standby: first === 'secondary' }, secondary: { ...secondary, http, broker, warnings } };
}

/** Returns the values of both roles' variables. Throws a `ConfigError` that names every fault. */
export function promotableValues(first: FirstRole, environment: Environment = process.env) {
  const { standby: STANDBY } = readPromotableSettings(first, environment).master;
  const withDefaults = withDefaultsOf(first, environment);
  return { ...secondaryValues(withDefaults), ...masterValues(withDefaults), STANDBY };
}

/** Adds the first role's defaults to the environment, so that both roles get the same node id and port. */
function withDefaultsOf(first: FirstRole, environment: Environment): Environment {
  const defaults = first === 'master' ? { NODE_ID: 'master', HTTP_PORT: '8000' } : { HTTP_PORT: '8001' };
  const given = Object.fromEntries(Object.entries(environment).filter(([, text]) => text !== undefined && text !== ''));
  return { ...defaults, ...given };
}
