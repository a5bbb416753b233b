import { libraryNamed } from '../libraries/libraries.ts'
import { libraryPage } from '../libraries/page.ts'

export function render(): string {
  return libraryPage(
    libraryNamed('testing'),
    'A cluster with faults, inside the test process. The guide is [Testing](../guides/testing.md).',
    ['startCluster', 'TestCluster'],
  )
}
