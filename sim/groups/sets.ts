/** Arithmetic on the names of partitions. */

export function without(keys: Iterable<string>, others: Iterable<string>): string[] {
  const excluded = new Set(others)
  return [...keys].filter((key) => !excluded.has(key))
}

export function isWithin(keys: Iterable<string>, others: Iterable<string>): boolean {
  return without(keys, others).length === 0
}

export function isSame(keys: Iterable<string>, others: Iterable<string>): boolean {
  return isWithin(keys, others) && isWithin(others, keys)
}
