/** LogCompactionTester writes updates and deletes, waits, and compares the last value of each key. */
import { expect } from '../../clients/records.ts'
import type { Tools } from '../tools/tools.ts'

export async function checkCompactionTester(tools: Tools): Promise<string> {
  const notes: string[] = []
  for (const codec of ['none', 'zstd']) {
    const args = `--messages 500000 --duplicates 20 --percent-deletes 10 --sleep 15 --compression-type ${codec}`
    const printed = await tools.run('compactionTester', args.split(' '))
    expect('no mismatch', printed.includes('Data verification is completed'), printed)
    // The tool itself also accepts a broker that cleans nothing.
    const percent = Number(/([\d.]+)% reduction/.exec(printed)?.[1])
    expect('most records were removed', percent > 50, printed)
    notes.push(`${codec}: ${percent}% removed`)
  }
  return notes.join(', ')
}
