/** Describes each environment variable of a secondary, for docs/reference/configuration.md. */
import { NODE_TEXTS, type SettingTexts } from '#process/config/texts';
import type { SECONDARY_FIELDS } from './config';

export const SECONDARY_TEXTS: SettingTexts<typeof SECONDARY_FIELDS> = {
  ...NODE_TEXTS,
  DELAY_MS: { does: 'Artificial delay before storing a batch. For demonstrations.', unit: 'ms' },
  FAIL_RATE: { does: 'Probability (0 to 1) of failing between storing and acknowledging. For demonstrations.' },
  FAULT_INJECTION: { does: 'Enables `GET /faults` and `PUT /faults`.' },
};
