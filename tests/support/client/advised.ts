/** Expects a failure with this advice. Resolves with the value that a pattern captures from the message. */
export async function advised(failing: Promise<unknown>, advice: string | RegExp) {
  await expect(failing).rejects.toThrow(advice);
  return failing.catch(({ message }) => (typeof advice === 'string' ? undefined : advice.exec(message)?.[1]));
}
