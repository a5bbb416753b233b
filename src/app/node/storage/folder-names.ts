/**
 * Recognizes paths in `log.dirs` that were written as for a shell. Highwater does not expand `~` or a
 * variable there, strip quotes, or end the path at a comment. A node would create a directory with
 * that literal name, and start empty instead of opening its data.
 */
import { basename, dirname } from 'node:path'
import type { Disk } from '#foundation/io'

const MISTAKES: ReadonlyArray<readonly [name: RegExp, advice: string]> = [
  [/#|\s[;!]|\s$/, 'A comment needs a line of its own'],
  [/^["'“‘]|["'”’]$/, 'Write the path without quotes'],
  [/^[~$]|\$\{|^%\w+%$/, 'Write the whole path, because neither ~ nor a variable is expanded'],
]

/**
 * Null unless a folder would have to be created whose name looks like such a mistake.
 *
 * @param dir absolute
 */
export function whyNotToCreate(disk: Disk, dir: string): string | null {
  for (let path = dir; path !== dirname(path); path = dirname(path)) {
    const advice = MISTAKES.find(([name]) => name.test(basename(path)))?.[1]
    if (advice === undefined || disk.exists(path)) continue
    return `Cannot create the directory ${JSON.stringify(dir)}: found the name ${JSON.stringify(basename(path))}. ${advice}. If you do mean that name, create the folder first`
  }
  return null
}
