/** A count with its noun, such as "1 region" or "2 regions". Pass `plural` if it is not `singular` plus "s". */
export function counted(count: number, singular: string, plural = `${singular}s`): string {
  return `${count} ${count === 1 ? singular : plural}`;
}
