/** Three digits are all that a shared machine can tell. */
export function digits(value: number): number {
  return Number(value.toPrecision(3));
}
