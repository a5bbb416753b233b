import { libraryNamed } from '../libraries/libraries.ts'
import { libraryPage } from '../libraries/page.ts'

export function render(): string {
  return libraryPage(
    libraryNamed('log/replicated'),
    'A store, a log and a state machine that several programs share through a cluster. The guides are [Store](../guides/store.md) and [Replicated log](../guides/replicated-log.md).',
    ['openStore', 'Store', 'Transaction', 'openLog', 'Log', 'openStateMachine', 'StateMachine'],
  )
}
