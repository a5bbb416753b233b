const UNITS: ReadonlyMap<string, number> = new Map([
  ['', 1],
  ['B', 1],
  ['kB', 1e3],
  ['MB', 1e6],
  ['GB', 1e9],
  ['KiB', 1024],
  ['MiB', 1024 ** 2],
  ['GiB', 1024 ** 3],
])

/** Parses `1500`, `10MB` or `1.5 GiB` into bytes; null if invalid. */
export function parseSize(text: string): number | null {
  const match = /^(\d+(?:\.\d+)?) ?(B|kB|MB|GB|KiB|MiB|GiB)?$/.exec(text)
  const unit = UNITS.get(match?.[2] ?? '')
  return match?.[1] === undefined || unit === undefined ? null : Math.round(Number(match[1]) * unit)
}
