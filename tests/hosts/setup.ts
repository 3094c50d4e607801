/** Builds the product, which the nodes and the client of the host tests run from. */
import { build } from '#tools/build';

export default async function setup(): Promise<void> {
  if (!(await build())) throw new Error('the build failed, as said above');
}
