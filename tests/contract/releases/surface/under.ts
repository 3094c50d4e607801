/** Puts the label before each name. */
export function under(label: string, names: readonly unknown[]): string[] {
  return names.map((name) => `${label} ${name}`);
}
