import { libraryNamed } from '../libraries/libraries.ts'
import { libraryPage } from '../libraries/page.ts'

export function render(): string {
  return libraryPage(
    libraryNamed('log'),
    'A store, a write-ahead log and a state machine in your own process. The guides are [Store](../guides/store.md), [Embedded log](../guides/embedded-log.md), [Snapshots](../guides/snapshots.md), [Deploying new rules](../guides/deploys.md) and [History and readers](../guides/history.md).',
    ['openStore', 'Store', 'Transaction', 'openLog', 'Log', 'openStateMachine', 'StateMachine'],
  )
}
