/** Describes the entries that a consumer reads. */
import { type ConsumerInput, prefixesOf } from '#protocol/consumer-input';

export function inputText(input: ConsumerInput | null): string {
  if (input === null) return 'an unknown input';
  const { stream, prefix, types } = input;
  const parts = [stream, prefix && `streams ${prefixesOf(input).join('…, ')}…`, types && `types ${types.join(', ')}`];
  return parts.filter(Boolean).join('; ') || 'the whole log';
}
