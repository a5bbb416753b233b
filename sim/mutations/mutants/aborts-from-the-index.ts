import type { Mutant } from '../mutant.ts'
import { hasOneNode } from '../needs.ts'

export const abortsFromTheIndex: Mutant = {
  name: 'aborts-from-the-index',
  title: 'Readers get their aborted transactions from index files, which may be missing or old',
  source: 'Highwater',
  profile: 'transactions',
  needs: (run) =>
    hasOneNode(run) && run.spoilsIndexes === true && run.faultKinds.includes('cleanRestart'),
  complaint: /^uncommitted read:/,
  seeds: 100,
  patches: [
    {
      file: 'src/storage/log/read/aborts.ts',
      find: '  let aborted = scan.overlapping(offset, offsetEnd)\n',
      replace: `  let aborted = []
  for (const { baseOffset } of log.segments)
    aborted.push(...(yield* indexedAborts(log, baseOffset, Infinity)).filter((txn) => txn.lastOffset >= offset))
`,
    },
  ],
}
