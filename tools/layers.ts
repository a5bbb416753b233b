/**
 * Holds the import order of the modules (ARCHITECTURE.md) and the seams.
 *
 * A module may import only the modules named for it below, and only through their `index.ts`.
 * No file of `src/` or `sim/` may import itself through others, not even for a type.
 * The world (time, disk, network, randomness) is touched only under `src/io/node`.
 */
import { readdirSync, readFileSync } from 'node:fs'
import { dirname, join, normalize, posix, relative, sep } from 'node:path'

/** module → modules it may import; `*` is every module listed above it. Lowest first. */
const MAY_IMPORT: ReadonlyArray<readonly [module: string, may: readonly string[] | '*']> = [
  ['base', []],
  ['io', ['base']],
  ['world', ['base', 'io']],
  ['wire', ['base']],
  ['formats', ['base']],
  ['records', ['base', 'wire']],
  ['log', ['base', 'io', 'wire', 'records']],
  ['machine', ['base', 'io', 'wire', 'records', 'log']],
  ['store', ['base', 'io', 'wire', 'log', 'machine']],
  ['embedded', ['base', 'io', 'wire', 'records', 'log', 'machine', 'store']],
  ['archive', ['base', 'io', 'wire', 'records', 'log', 'machine', 'embedded']],
  ['protocol', ['base', 'wire']],
  ['rpc', ['base', 'io', 'wire', 'protocol']],
  ['metadata', ['base', 'wire', 'records']],
  ['liveness', ['base', 'io', 'protocol', 'metadata']],
  ['security', ['base', 'io', 'wire', 'protocol', 'rpc', 'metadata']],
  ['coordinator-records', ['base', 'wire']],
  ['http-reports', ['base', 'io', 'security']],
  ['quorum', ['base', 'io', 'wire', 'records', 'log', 'protocol', 'rpc', 'metadata']],
  ['controller', ['base', 'io', 'wire', 'metadata', 'liveness', 'protocol', 'security', 'quorum']],
  ['replication', ['base', 'io', 'records', 'log', 'metadata', 'liveness', 'protocol', 'rpc']],
  [
    'coordinators',
    [
      'base',
      'coordinator-records',
      'io',
      'wire',
      'records',
      'metadata',
      'protocol',
      'replication',
      'log',
    ],
  ],
  [
    'http',
    [
      'base',
      'http-reports',
      'io',
      'wire',
      'log',
      'protocol',
      'metadata',
      'security',
      'replication',
    ],
  ],
  [
    'partition-leader',
    [
      'base',
      'io',
      'wire',
      'records',
      'log',
      'protocol',
      'rpc',
      'metadata',
      'replication',
      'coordinator-records',
      'coordinators',
    ],
  ],
  [
    'client',
    [
      'base',
      'io',
      'wire',
      'formats',
      'records',
      'protocol',
      'rpc',
      'metadata',
      'security',
      'coordinator-records',
      'http-reports',
    ],
  ],
  [
    'replicated',
    [
      'base',
      'io',
      'wire',
      'records',
      'log',
      'machine',
      'store',
      'embedded',
      'protocol',
      'rpc',
      'client',
    ],
  ],
  [
    'queue',
    ['base', 'io', 'wire', 'records', 'protocol', 'rpc', 'security', 'client', 'replicated'],
  ],
  [
    'durability',
    [
      'base',
      'io',
      'metadata',
      'liveness',
      'security',
      'replication',
      'http-reports',
      'http',
      'client',
      'replicated',
    ],
  ],
  [
    'console',
    [
      'base',
      'io',
      'records',
      'log',
      'store',
      'protocol',
      'metadata',
      'security',
      'http-reports',
      'http',
      'client',
      'replicated',
      'queue',
      'durability',
    ],
  ],
  [
    'registry',
    [
      'base',
      'io',
      'formats',
      'records',
      'protocol',
      'metadata',
      'security',
      'coordinator-records',
      'coordinators',
      'http',
      'partition-leader',
    ],
  ],
  ['backup', '*'],
  ['server', '*'],
  ['node', '*'],
  ['testing', '*'],
  ['cli', '*'],
]

/** What only `src/io/node` may touch; each with what to use instead. */
const WORLD: ReadonlyArray<readonly [RegExp, string]> = [
  [/\bDate\.now\(/, 'Clock.wallMs'],
  [/\bnew Date\(\)/, 'Clock.wallMs'],
  [/\bperformance\.now\(|\bprocess\.hrtime\b/, 'Clock.monotonicMs'],
  [/\bMath\.random\(/, 'Entropy'],
  [/\brandomUUID\(|\b(random|generateKey).* from 'node:crypto'/, 'Entropy'],
  [/(?<![.\w])(setTimeout|setInterval|setImmediate)\(/, 'Clock'],
  [/\bqueueMicrotask\(|process\.nextTick\(/, 'inMicrotask'],
  [/AbortSignal\.timeout|timers\/promises|\bWeakRef\b|FinalizationRegistry/, 'Clock'],
  [
    /from 'node:(fs|fs\/promises|net|tls|dgram|dns|http|https|worker_threads|child_process|timers)'/,
    'a seam of src/io',
  ],
]
/** These never run inside the simulator: they may read files and the clock. */
const OUTSIDE_THE_SIMULATOR = [
  'src/io/node/',
  'src/cli/',
  'src/testing/',
  'src/world/core/timeline.ts',
]
/** What it holds weakly is made again when it is gone, so no result depends on a collection. */
const WEAK_CACHE = 'src/records/compression/kept.ts'

const root = normalize(join(import.meta.dirname, '..'))
const modules = MAY_IMPORT.map(([module]) => module)
const problems: string[] = []

function* sourceFiles(dir: string): Generator<string> {
  for (const entry of readdirSync(dir, { withFileTypes: true })) {
    const path = join(dir, entry.name)
    if (entry.isDirectory()) yield* sourceFiles(path)
    else if (entry.name.endsWith('.ts')) yield path
  }
}

function allowedFor(module: string): readonly string[] {
  const index = modules.indexOf(module)
  const may = MAY_IMPORT[index]?.[1]
  return may === '*' ? modules.slice(0, index) : (may ?? [])
}

/** Every folder of the group coordinator is a kind of group, but for those that all kinds share. */
function groupKindOf(file: string): string | undefined {
  return /^src\/coordinators\/groups\/(?!(?:offsets|assignment|epochs|inspect)\/)([^/]+)\//.exec(
    file,
  )?.[1]
}

function checkImport(file: string, module: string, specifier: string): void {
  const target = relative(join(root, 'src'), join(dirname(join(root, file)), specifier)).split(sep)
  const kind = groupKindOf(['src', ...target].join('/'))
  if (
    kind !== undefined &&
    kind !== groupKindOf(file) &&
    !/\/groups\/(kinds|inspect\/index)\.ts$/.test(file)
  ) {
    problems.push(`${file}: only kinds.ts may import the kind of group '${kind}'; use findGroup`)
  }
  const codecs = 'src/client/decoding/codecs/'
  if (
    ['src', ...target].join('/').startsWith(codecs) &&
    module !== 'cli' &&
    !file.startsWith(codecs)
  ) {
    problems.push(`${file}: a node must not run codecs, which have no time limit`)
  }
  const targetRoom = target[0] ?? ''
  if (targetRoom === module || targetRoom === '..') return
  if (!allowedFor(module).includes(targetRoom)) {
    problems.push(`${file}: module '${module}' may not import '${targetRoom}' (${specifier})`)
  } else if (target.at(-1) !== 'index.ts') {
    problems.push(`${file}: import another module by its index.ts, not ${specifier}`)
  }
}

/** Reports each circle that a walk along the imports closes. */
function checkCircles(imports: ReadonlyMap<string, readonly string[]>): void {
  const done = new Set<string>()
  const walk = (file: string, way: readonly string[]): void => {
    if (way.includes(file)) {
      problems.push(`a circle of imports: ${[...way.slice(way.indexOf(file)), file].join(' → ')}`)
    } else if (!done.has(file)) {
      for (const next of imports.get(file) ?? []) walk(next, [...way, file])
      done.add(file)
    }
  }
  for (const file of imports.keys()) walk(file, [])
}

const importsOf = new Map<string, string[]>()

/** Notes the file's relative imports for {@link checkCircles}, and returns them as written. */
function noteImports(file: string, text: string): string[] {
  const found = text.matchAll(/(?:from|import\()\s*'(\.[^']+)'/g)
  const specifiers = [...new Set(Array.from(found, ([, specifier = '']) => specifier))]
  importsOf.set(
    file,
    specifiers.map((specifier) => posix.join(file, '..', specifier)),
  )
  return specifiers
}

let count = 0
for (const path of sourceFiles(join(root, 'src'))) {
  const file = relative(root, path).split(sep).join('/')
  const module = file.split('/')[1] ?? ''
  if (!modules.includes(module))
    problems.push(`${file}: '${module}' is not a module of tools/layers.ts`)
  const text = readFileSync(path, 'utf8')
  const isTest = /\.(test|fixture|suite)\.ts$/.test(file)
  count += 1
  if (!isTest) {
    for (const specifier of noteImports(file, text)) checkImport(file, module, specifier)
  }
  if (file === WEAK_CACHE) continue
  if (isTest || OUTSIDE_THE_SIMULATOR.some((prefix) => file.startsWith(prefix))) continue
  if (module !== 'security' && module !== 'archive' && text.includes("from 'node:crypto'")) {
    problems.push(
      `${file}: only the modules 'security' and 'archive' may import node:crypto; use Entropy`,
    )
  }
  const lines = text.split('\n')
  lines.forEach((line, index) => {
    if (/^\s*(\/\/|\*|\/\*)/.test(line)) return
    for (const [pattern, instead] of WORLD) {
      if (pattern.test(line)) {
        problems.push(`${file}:${index + 1}: touches the world outside src/io/node; use ${instead}`)
      }
    }
  })
}

for (const path of sourceFiles(join(root, 'sim'))) {
  noteImports(relative(root, path).split(sep).join('/'), readFileSync(path, 'utf8'))
}
checkCircles(importsOf)
if (count === 0) problems.push('no source file found: the check itself is broken')
for (const problem of problems) console.error(problem)
if (problems.length > 0) process.exit(1)
console.log(
  `layers: ${count} files in ${modules.length} modules keep the import order and the seams`,
)
