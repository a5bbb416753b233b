import { libraryNamed } from '../libraries/libraries.ts'
import { libraryPage } from '../libraries/page.ts'

export function render(): string {
  return libraryPage(
    libraryNamed('log/replicated'),
    'A log and a state machine that several programs share through a cluster. The guide is [Replicated log](../guides/replicated-log.md).',
    ['openLog', 'Log', 'openStateMachine', 'StateMachine'],
  )
}
