/** Finds settings that do not prevent startup, but probably do not mean what the operator intended. */
import type { Environment, SettingFault } from '../settings';

/** Returns a warning for each of `variables` that is set to a suspicious value. */
export function settingWarnings(environment: Environment, variables: readonly string[]): readonly SettingFault[] {
  return variables.flatMap((variable) => {
    const text = environment[variable]?.trim();
    const message = text ? warningOf(variable, text) : null;
    return message === null ? [] : [{ variable, message }];
  });
}

function warningOf(variable: string, text: string): string | null {
  const count = Number.parseInt(text, 10);
  if (variable.endsWith('_AGE') && /^[0-9]+ ?m$/.test(text))
    return `is ${count} minutes: write ${count}M for months, or ${count}min to confirm`;
  const plausibleBytesMin = variable === 'RETENTION_BYTES' ? 2 ** 20 : 1000;
  if (/_BYTES$|^DISK_FREE_MIN$/.test(variable) && /^[0-9]+$/.test(text) && count > 0 && count < plausibleBytesMin)
    return `is only ${count} bytes: add a unit, as in ${count}MB, or write ${count}B to confirm`;
  return null;
}
