import { libraryNamed } from '../libraries/libraries.ts'
import { libraryPage } from '../libraries/page.ts'

export function render(): string {
  return libraryPage(
    libraryNamed('queue'),
    'Background jobs on share groups. The guide is [Job queue](../guides/job-queue.md).',
    ['openQueue', 'Queue'],
  )
}
