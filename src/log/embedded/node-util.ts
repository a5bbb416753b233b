let util: typeof import('node:util') | undefined

/** Loaded at first use: only state machines need it, and its import slows the start of a plain log. */
export function nodeUtil(): NonNullable<typeof util> {
  return (util ??= process.getBuiltinModule('node:util'))
}
