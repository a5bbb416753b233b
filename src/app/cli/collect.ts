/**
 * Parses a repeated option. This function is not in `command-kit.ts`, so that `start` does not load
 * the client.
 */
export function collect(value: string, previous: readonly string[] | undefined): readonly string[] {
  return [...(previous ?? []), value]
}
