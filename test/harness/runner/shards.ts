/** How `npm run test:long` divides the tests. Each shard should stay well below an hour on two cores. */
import { execFileSync } from 'node:child_process'
import { join, relative } from 'node:path'

interface Subject {
  readonly name: string
  /** A file belongs to the first subject that matches its path. */
  readonly files: RegExp
  /** For a file that is too long for one shard: patterns of test names. One more shard takes the rest. */
  readonly parts?: readonly string[]
}

const SUBJECTS: readonly Subject[] = [
  {
    name: 'seeds',
    files: /^sim\/seeds\.test/,
    parts: ['of (storage|cluster|transactions|disks|cuts) ', 'of (groups|queue|backup|join) '],
  },
  { name: 'mutations', files: /^sim\/mutations\// },
  // Ten consecutive seeds have five even ones.
  { name: 'shop', files: /^test\/package\/shop\/.*\.e2e/, parts: ['life of seed \\d*[02468] '] },
  {
    name: 'soak-libraries',
    files: /^test\/soak\/(job-queue|replicated-log|shared-node|store-topics)\./,
  },
  { name: 'soak-cluster', files: /^test\/soak\/(grow|scale|silent-node|kill-cluster)\./ },
  { name: 'soak-volumes', files: /^test\/soak\/degraded-disk\./ },
  { name: 'soak', files: /^test\/soak\// },
  { name: 'apache-mixed', files: /^test\/apache\/(groups|mixed|newest)\// },
  { name: 'apache-streams', files: /^test\/apache\/streams\// },
  { name: 'apache', files: /^test\/apache\// },
  { name: 'clients', files: /^test\/clients\// },
  { name: 'upgrades', files: /^test\/deploy\/(upgrade|old-|decommission)/ },
  { name: 'kubelet', files: /^test\/deploy\/guest\/kubelet\// },
  { name: 'testcontainers', files: /^test\/deploy\/guest\/testcontainers\// },
  { name: 'guest', files: /^test\/deploy\/guest\// },
  { name: 'deploy', files: /^test\/deploy\// },
  { name: 'platforms', files: /^test\/package\/(arm|git|hooks|runtimes|sources|versions|wine)\./ },
  { name: 'package', files: /^test\/package\// },
  { name: 'docs-console', files: /^test\/(docs|console)\// },
  { name: 'backup-queue', files: /^test\/(backup|queue|registry)\// },
  { name: 'nodes', files: /^test\// },
  { name: 'modules', files: /./ },
]

export interface Shard {
  readonly name: string
  readonly files: readonly string[]
  /** Of these files, only the tests whose name matches. */
  readonly tests?: RegExp
}

export const VITEST = 'node_modules/vitest/vitest.mjs'

export function shardsOf(files: readonly string[]): Shard[] {
  const owned = Map.groupBy(files, (file) => SUBJECTS.find((it) => it.files.test(file)))
  return SUBJECTS.flatMap((subject): Shard[] => {
    const { name, parts } = subject
    const files = owned.get(subject) ?? []
    if (parts === undefined) return [{ name, files }]
    return [...parts, ''].map((own, index) => {
      const notEarlier = parts.slice(0, index).map((part) => `(?!.*${part})`)
      return {
        name: `${name}-${index + 1}`,
        files,
        tests: new RegExp(`^${notEarlier.join('')}.*${own}`),
      }
    })
  })
}

/** Vitest takes a relative path as a part of a name, so `sim/a` would also select `test/sim/a`. */
export function filtersOf(root: string, { files, tests }: Shard): string[] {
  return [...files.map((file) => join(root, file)), ...(tests ? ['-t', tests.source] : [])]
}

/** The test files that vitest finds, relative to `root`. */
export function testFiles(root: string, filters: readonly string[] = []): string[] {
  const args = [VITEST, 'list', ...filters, '--filesOnly', '--json']
  const json = execFileSync(process.execPath, args, { cwd: root, encoding: 'utf8' })
  return (JSON.parse(json) as Array<{ file: string }>).map(({ file }) => relative(root, file))
}
