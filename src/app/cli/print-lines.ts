import { writeOut } from './output.ts'

/** So much text is collected for one write. The next items are read only after that write. */
const WRITE_LENGTH = 64 * 1024

/** Prints a line for each item, until the output is closed. Returns false if there was none. */
export async function printLines<T>(
  items: AsyncIterable<T> | Iterable<T>,
  lineOf: (item: T) => string,
): Promise<boolean> {
  let text = ''
  let hasAny = false
  for await (const item of items) {
    hasAny = true
    text += `${lineOf(item)}\n`
    if (text.length < WRITE_LENGTH) continue
    if (!(await writeOut(text))) return true
    text = ''
  }
  await writeOut(text)
  return hasAny
}
