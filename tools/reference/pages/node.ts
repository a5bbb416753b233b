import { libraryNamed } from '../libraries/libraries.ts'
import { libraryPage } from '../libraries/page.ts'

export function render(): string {
  return libraryPage(
    libraryNamed('node'),
    'A Kafka broker in your own process. The guide is [Embedded node](../guides/embedded-node.md).',
    ['startNode', 'EmbeddedNode'],
  )
}
