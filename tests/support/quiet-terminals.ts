/** Runs a transcript's terminals, which echo to stderr, and shows what they printed only after a failure. */
export async function withQuietTerminals(work: () => Promise<void>): Promise<void> {
  const echo = jest.spyOn(process.stderr, 'write').mockReturnValue(true);
  try {
    await work();
  } catch (error) {
    process.stdout.write(echo.mock.calls.map(([text]) => text).join(''));
    throw error;
  } finally {
    echo.mockRestore();
  }
}
