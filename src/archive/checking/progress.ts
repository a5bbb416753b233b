/**
 * How far the check has come. It stands in the name of an empty object, so that the next writer goes
 * on from there. Without one the check begins again, and nothing else is lost.
 */
import type { Folder } from '../folder.ts'
import { CHECKS, checkName, parseCheckName } from '../format/names.ts'
import type { CheckProgress } from '../format/names.ts'
import { ifPossible } from '../writing/cleaning.ts'

export const NO_PROGRESS: CheckProgress = { checkedAtMs: null, pass: null }

/**
 * @param place of the newest point that can be read. What was stored beside a later one does not
 *   count: this point may need packs that the later one did not.
 */
export async function loadProgress(folder: Folder, place: string): Promise<CheckProgress> {
  let progress = NO_PROGRESS
  for await (const name of folder.list(CHECKS)) {
    const found = parseCheckName(name)
    if (found !== null) progress = found.place <= place ? found.progress : NO_PROGRESS
  }
  return progress
}

/** Never rejects for the store's sake. @param place of the newest point */
export function saveProgress(
  folder: Folder,
  place: string,
  progress: CheckProgress,
): Promise<void> {
  const own = checkName(place, progress)
  return ifPossible(async () => {
    await folder.put(CHECKS + own, [])
    for await (const name of folder.list(CHECKS)) {
      if (name !== own && parseCheckName(name) !== null) await folder.delete(CHECKS + name)
    }
  })
}
