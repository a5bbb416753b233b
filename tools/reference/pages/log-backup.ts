import { libraryNamed } from '../libraries/libraries.ts'
import { libraryPage } from '../libraries/page.ts'

export function render(): string {
  return libraryPage(
    libraryNamed('log/backup'),
    'Backup and restore of an embedded log. The guide is [Embedded log](../guides/embedded-log.md).',
    ['startBackup', 'Backup', 'restoreLog', 'RestoredLog'],
  )
}
