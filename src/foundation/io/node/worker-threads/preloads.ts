/** Keeps the modules that `NODE_OPTIONS` preloads, such as monitoring agents, out of a new thread. */

/** Node splits the variable at spaces outside double quotes. Inside them a backslash escapes. */
const WORD = /(?:[^ "]|"(?:\\.|[^"\\])*")+/gs
const PRELOAD = /^(?:-r|--require|--import|--(?:experimental[-_])?loader)(=|$)/
/** Without the hooks of Yarn's Plug'n'Play, a thread finds no module. */
const RESOLVER = /\.pnp\.(?:c?js|loader\.mjs)"?$/

export function stripPreloads(nodeOptions: string): string {
  const words: string[] = nodeOptions.match(WORD) ?? []
  const kept: string[] = []
  for (let word; (word = words.shift()) !== undefined;) {
    const preload = PRELOAD.exec(word.replaceAll('"', ''))
    const option = preload?.[1] === '' ? `${word} ${words.shift()}` : word
    if (preload === null || RESOLVER.test(option)) kept.push(option)
  }
  return kept.join(' ')
}

/**
 * Changes the variable while `start` runs, in which a `Worker` copies it. The option `env` cannot do
 * this: with it, Node refuses a thread if a flag for the whole process remains, such as `--use-openssl-ca`.
 */
export function withoutPreloads<T>(start: () => T): T {
  const given = process.env['NODE_OPTIONS'] ?? ''
  const stripped = stripPreloads(given)
  if (stripped === given) return start()
  process.env['NODE_OPTIONS'] = stripped
  try {
    return start()
  } finally {
    process.env['NODE_OPTIONS'] = given
  }
}
