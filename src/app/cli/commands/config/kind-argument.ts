import { Argument } from 'commander'

/** The argument that selects what is configured. */
export function kindArgument(): Argument {
  return new Argument('<kind>', "what to configure; broker-logger is a node's log levels").choices([
    'topic',
    'group',
    'broker',
    'broker-logger',
  ])
}
