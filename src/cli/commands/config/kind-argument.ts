import { Argument } from 'commander'

/** The argument that selects topic or broker configuration. */
export function kindArgument(): Argument {
  return new Argument('<kind>', 'topic or broker').choices(['topic', 'broker'])
}
