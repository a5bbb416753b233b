import { cpSync, existsSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'

import { projectRoot, runOk } from '../harness/processes.ts'

/** Makes `folder` a clone after `npm ci`, with all changes that are not committed yet. */
export async function copyWorkingTree(folder: string): Promise<void> {
  const { stdout } = await runOk('git', ['ls-files', '-z', '-co', '--exclude-standard'])
  for (const file of stdout.split('\0')) {
    const source = join(projectRoot, file)
    if (file !== '' && existsSync(source)) cpSync(source, join(folder, file))
  }
  symlinkSync(join(projectRoot, 'node_modules'), join(folder, 'node_modules'))
}
