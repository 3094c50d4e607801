/** Links that the lab of a release wrote still lead to the same cluster. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { replayLink } from './lab-replay';

/** Each value is what `replayLink` returned in a checkout of 0.8.0, for a link which that release wrote. */
const REPLAYS: Readonly<Record<string, ReturnType<typeof replayLink>>> = JSON.parse(
  readFileSync(join(__dirname, 'recorded/0.8.0/lab-links.json'), 'utf8'),
);

test.each(Object.entries(REPLAYS))('a link of 0.8.0 to %s replays as it did in that release', (_, recorded) => {
  expect(replayLink(recorded.link)).toEqual(recorded);
});
