import type * as Util from 'node:util'

let util: typeof Util | undefined

/** Loaded at first use: only state machines need it, and its import slows the start of a plain log. */
export function nodeUtil(): typeof Util {
  return (util ??= process.getBuiltinModule('node:util'))
}
