/**
 * Checks the import order of the groups and modules (ARCHITECTURE.md), and the seams.
 *
 * - A module may import only the modules listed for it below, and none of a later group.
 * - It imports them by a subpath such as `#kafka/protocol`, which always leads to an `index.ts`.
 * - No file of `src/` or `sim/` may import itself through others, not even for a type.
 * - Only `src/foundation/io/node` touches time, disk, network and randomness.
 * - A test in `src/` uses only a few helpers from outside. A test of whole nodes belongs in `test/`.
 */
import { globSync, readFileSync } from 'node:fs'
import { join, posix } from 'node:path'

/** Stands for every module that is listed earlier. */
const ALL_EARLIER = '*'

/** Group → module → the modules that it may import. Groups and modules are listed lowest first. */
const GROUPS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  foundation: { base: '', io: 'base', simulated: 'base io' },
  kafka: {
    codec: 'base',
    schemas: 'base',
    records: 'base codec',
    protocol: 'base codec',
    rpc: 'base io codec protocol',
    metadata: 'base codec records',
    security: 'base io codec protocol rpc metadata',
    'coordinator-records': 'base codec',
    'http-reports': 'base io metadata security',
  },
  storage: { log: 'base io codec records', archive: 'base io codec records log' },
  broker: {
    liveness: 'base io protocol metadata',
    quorum: 'base io codec records protocol rpc metadata log',
    controller: 'base io codec protocol metadata security liveness quorum',
    replication: 'base io records protocol rpc metadata log liveness',
    coordinators: 'base io codec records protocol metadata coordinator-records log replication',
    'partition-leader':
      'base io codec records protocol rpc metadata coordinator-records log replication coordinators',
    http: 'base io codec protocol metadata security http-reports log replication',
    registry:
      'base io schemas records protocol metadata security coordinator-records coordinators partition-leader http',
    server: ALL_EARLIER,
  },
  // It works with any Kafka cluster, so it imports nothing of the broker.
  client: {
    client:
      'base io codec schemas records protocol rpc metadata security coordinator-records http-reports',
  },
  libraries: {
    'state-machine': 'base io codec records log',
    store: 'base io codec log state-machine',
    'embedded-log': 'base io codec records log state-machine store',
    'log-backup': 'base io codec records log archive state-machine embedded-log',
    'replicated-log':
      'base io codec records protocol rpc log client state-machine store embedded-log',
    queue: 'base io codec records protocol rpc security client replicated-log',
  },
  operations: {
    doctor:
      'base io metadata security http-reports liveness replication http client replicated-log',
    console:
      'base io records protocol metadata security http-reports log http client store replicated-log queue doctor',
    backup: ALL_EARLIER,
  },
  app: { node: ALL_EARLIER, testing: ALL_EARLIER, cli: ALL_EARLIER },
}

/** What only `src/foundation/io/node` may touch; each with what to use instead. */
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
    'a seam of src/foundation/io',
  ],
]
/** These never run inside the simulator: they may read files and the clock. */
const OUTSIDE_THE_SIMULATOR = [
  'src/foundation/io/node/',
  'src/app/cli/',
  'src/app/testing/',
  'src/foundation/simulated/core/timeline.ts',
]
/** What it holds weakly is made again when it is gone, so no result depends on a collection. */
const WEAK_CACHE = 'src/kafka/records/compression/kept.ts'
const MAY_USE_CRYPTO = ['security', 'archive', 'log-backup']
/** The files outside `src/` that a unit test may import. None of them starts a node. */
const UNIT_TEST_HELPERS =
  /^test\/harness\/(depth|install|nodes|processes|real-flushes|traces)\.ts$|^sim\/compaction\//
const CODECS = 'src/client/decoding/codecs/'

interface Module {
  readonly name: string
  /** From the project's root, with a slash at the end. */
  readonly directory: string
  readonly mayImport: readonly string[]
}

const root = join(import.meta.dirname, '..')
const problems: string[] = []
const modules: Module[] = []

for (const [group, members] of Object.entries(GROUPS)) {
  for (const [name, list] of Object.entries(members)) {
    const earlier = modules.map((module) => module.name)
    const mayImport = list === ALL_EARLIER ? earlier : list.split(' ').filter(Boolean)
    for (const later of mayImport.filter((other) => !earlier.includes(other))) {
      problems.push(`tools/layers.ts: '${name}' lists '${later}', which is not an earlier module`)
    }
    modules.push({
      name,
      directory: name === group ? `src/${name}/` : `src/${group}/${name}/`,
      mayImport,
    })
  }
}

function moduleOf(file: string): Module | undefined {
  return modules.find(({ directory }) => file.startsWith(directory))
}

/** The files of this project that `file` imports, by their specifiers. */
function importsOf(file: string, text: string): Map<string, string> {
  const found = text.matchAll(/(?:from|import\(|^import)\s*'([.#][^']+)'/gm)
  return new Map(
    Array.from(found, ([, specifier = '']) => [
      specifier,
      specifier.startsWith('#')
        ? `src/${specifier.slice(1)}/index.ts`
        : posix.join(file, '..', specifier),
    ]),
  )
}

/** Every directory of the group coordinator is a kind of group, but for those that all kinds share. */
function groupKindOf(file: string): string | undefined {
  return /\/coordinators\/groups\/(?!(?:offsets|assignment|epochs)\/)([^/]+)\//.exec(file)?.[1]
}

function checkImport(file: string, module: Module, specifier: string, target: string): void {
  const kind = groupKindOf(target)
  if (kind !== undefined && kind !== groupKindOf(file) && !file.endsWith('/groups/kinds.ts')) {
    problems.push(`${file}: only kinds.ts may import the kind of group '${kind}'; use findGroup`)
  }
  if (target.startsWith(CODECS) && module.name !== 'cli' && !file.startsWith(CODECS)) {
    problems.push(`${file}: a node must not run codecs, which have no time limit`)
  }
  const imported = moduleOf(target)
  if (imported === module || !target.startsWith('src/')) return
  if (imported === undefined || !module.mayImport.includes(imported.name)) {
    problems.push(`${file}: the module '${module.name}' may not import ${specifier}`)
  } else if (!specifier.startsWith('#')) {
    const subpath = `#${imported.directory.slice('src/'.length, -1)}`
    problems.push(
      `${file}: import another module by a subpath such as ${subpath}, not ${specifier}`,
    )
  }
}

function checkTestImport(file: string, target: string): void {
  if (!/^(test|sim)\//.test(target) || UNIT_TEST_HELPERS.test(target)) return
  problems.push(`${file}: a unit test may not import ${target}; move the test to test/`)
}

function checkSeams(file: string, module: Module, text: string): void {
  if (file === WEAK_CACHE || OUTSIDE_THE_SIMULATOR.some((it) => file.startsWith(it))) return
  if (!MAY_USE_CRYPTO.includes(module.name) && text.includes("from 'node:crypto'")) {
    problems.push(`${file}: only ${MAY_USE_CRYPTO.join(', ')} may import node:crypto; use Entropy`)
  }
  for (const [index, line] of text.split('\n').entries()) {
    if (/^\s*(\/\/|\*|\/\*)/.test(line)) continue
    for (const [, instead] of WORLD.filter(([pattern]) => pattern.test(line))) {
      problems.push(`${file}:${index + 1}: touches the world outside io/node; use ${instead}`)
    }
  }
}

/** Reports each cycle that a walk along the imports closes. */
function checkCycles(imports: ReadonlyMap<string, readonly string[]>): void {
  const done = new Set<string>()
  const walk = (file: string, way: readonly string[]): void => {
    if (way.includes(file)) {
      problems.push(`a cycle of imports: ${[...way.slice(way.indexOf(file)), file].join(' → ')}`)
    } else if (!done.has(file)) {
      for (const next of imports.get(file) ?? []) walk(next, [...way, file])
      done.add(file)
    }
  }
  for (const file of imports.keys()) walk(file, [])
}

const graph = new Map<string, string[]>()
const files = globSync('{src,sim}/**/*.ts', { cwd: root }).map((it) => it.replaceAll('\\', '/'))
for (const file of files) {
  const text = readFileSync(join(root, file), 'utf8')
  const imports = importsOf(file, text)
  const module = moduleOf(file)
  if (file.startsWith('sim/')) {
    graph.set(file, [...imports.values()])
  } else if (module === undefined) {
    problems.push(`${file}: lies in no module of tools/layers.ts`)
  } else if (/\.(test|fixture|suite)\.ts$/.test(file)) {
    for (const target of imports.values()) checkTestImport(file, target)
  } else {
    graph.set(file, [...imports.values()])
    for (const [specifier, target] of imports) checkImport(file, module, specifier, target)
    checkSeams(file, module, text)
  }
}
checkCycles(graph)
if (files.length === 0) problems.push('no source file found: the check itself is broken')
for (const problem of problems) console.error(problem)
if (problems.length > 0) process.exit(1)
console.log(
  `layers: ${files.length} files keep the import order of ${modules.length} modules, and the seams`,
)
