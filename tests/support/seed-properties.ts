/**
 * Fixes the seed of every property test; SIM_SEED replaces it. The factory returns the real module,
 * and runs only in the files that import it.
 */
jest.mock('fast-check', () => {
  const fc = jest.requireActual('fast-check');
  fc.configureGlobal({ seed: Number(process.env.SIM_SEED ?? 1) });
  return fc;
});
