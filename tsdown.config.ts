import { defineConfig } from 'tsdown'
import type { Rolldown, UserConfig } from 'tsdown'
import { THREAD_ENTRIES } from './src/foundation/base/package-files.ts'
import { lazyStore, STORE_ENTRY } from './tools/lazy-store.ts'
import { LIBRARIES_FILE, librariesOf } from './tools/libraries.ts'
import { importTracedFiles, writeTracedFiles } from './tools/traced-files.ts'

/** A file with one character that Latin-1 lacks takes two bytes for each in the memory of the process that runs it. */
const asciiOnly = {
  name: 'ascii-only',
  renderChunk(code: string, { fileName }: { readonly fileName: string }): string | null {
    if (!/\.c?js$/.test(fileName)) return null
    return code.replaceAll(
      /[^\0-\x7f]/g,
      (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`,
    )
  },
}

/**
 * `import` of one of Node's modules reads all its exports, and some of them load further modules:
 * WebCrypto, workers, streams. `getBuiltinModule` loads only what the chunk names.
 */
const builtinsOnDemand = {
  name: 'builtins-on-demand',
  renderChunk(code: string, { fileName }: { readonly fileName: string }): string | null {
    if (!fileName.endsWith('.js')) return null
    return code.replaceAll(
      /^import (\{.*\}) from ("node:.*");$/gm,
      (_, names: string, id: string) =>
        `const ${names.replaceAll(' as ', ': ')} = process.getBuiltinModule(${id});`,
    )
  },
}

const BUNDLED = [
  // Hono is only an ES module, which Jest cannot require. Its adaptor imports it.
  'hono',
  '@hono/node-server',
  // These load with the first schema of their format. The last three are Ajv's.
  '@bufbuild/protobuf',
  'jsonc-parser',
  'ajv',
  'ajv-draft-04',
  'fast-deep-equal',
  'fast-uri',
  'json-schema-traverse',
]

const alias = {
  // Its main file hides its imports from a bundler.
  'jsonc-parser$': 'jsonc-parser/lib/esm/main.js',
}

const libraries: Rolldown.Plugin = {
  name: 'libraries',
  generateBundle(_, bundle) {
    const ids = Object.values(bundle).flatMap((it) => (it.type === 'chunk' ? it.moduleIds : []))
    this.emitFile({
      type: 'asset',
      fileName: LIBRARIES_FILE,
      source: JSON.stringify(librariesOf(ids)),
    })
  },
}

const common = {
  platform: 'node',
  plugins: [asciiOnly, builtinsOnDemand, importTracedFiles],
  target: 'node26.14',
  // Only the server's build lists its libraries, so no other may bundle one that it lacks.
  deps: { onlyBundle: [] },
  inputOptions: {
    checks: { bundlerTimings: false },
    experimental: { attachDebugInfo: 'none' },
  },
  // Node parses comments at every start, so none names a module. The declarations keep their JSDoc.
  outputOptions: { comments: { jsdoc: false } },
  dts: false,
  fixedExtension: false,
} satisfies UserConfig

/**
 * The bundler makes a chunk for each set of commands that share a module, and a node would load
 * thirty. The code of these modules goes together instead, lowest first. Declarations must stay out.
 */
const moduleChunks = [
  {
    name: 'protocol',
    test: /src[\\/](foundation|kafka)[\\/](base|codec|protocol|records)[\\/].*(?<!\.d)\.ts$/,
  },
  // All that a thread for jobs loads of `io`.
  {
    name: 'jobs',
    test: /src[\\/]foundation[\\/]io[\\/](jobs|node[\\/](jobs[\\/](index|job-ring|job-thread)|worker-threads[\\/]\w+))\.ts$/,
  },
  // Only the console needs `foundation/io/node/host`, which loads worker threads and `fs/promises`.
  // Only backups need `foundation/io/node/store`, which loads HTTP. `foundation/io/node/certificates` loads node-forge.
  {
    name: 'network',
    test: /src[\\/](foundation|kafka)[\\/](io|rpc|security)[\\/](?!node[\\/](host|store|certificates)).*(?<!\.d)\.ts$/,
  },
  {
    name: 'engine',
    test: /src[\\/](storage|broker)[\\/](log|quorum|replication)[\\/].*(?<!\.d)\.ts$/,
  },
  { name: 'shell', test: /src[\\/]app[\\/]cli[\\/](collect|failure|stdout|stop-signal)\.ts$/ },
]

/** The published package: few files, so that a start reads little; the entry points keep their names. */
export default defineConfig([
  {
    ...common,
    name: 'server',
    plugins: [...common.plugins, libraries, writeTracedFiles],
    deps: { onlyBundle: BUNDLED },
    alias,
    entry: {
      'cli/main': 'src/app/cli/main.ts',
      ...THREAD_ENTRIES,
      testing: 'src/app/testing/index.ts',
      'protocol/index': 'src/kafka/protocol/index.ts',
    },
    format: 'esm',
    outputOptions: { ...common.outputOptions, codeSplitting: { groups: moduleChunks } },
    clean: true,
  },
  // One file of its own for each module system: whoever embeds the log loads nothing of the server.
  {
    ...common,
    plugins: [...common.plugins, lazyStore],
    entry: { 'log/index': 'src/libraries/embedded-log/index.ts' },
    format: ['esm', 'cjs'],
    treeshake: { moduleSideEffects: false },
    clean: false,
  },
  // Either log loads it at the first `openStore`.
  {
    ...common,
    entry: { 'log/store': STORE_ENTRY },
    format: ['esm', 'cjs'],
    outputOptions: { ...common.outputOptions, codeSplitting: false },
    treeshake: { moduleSideEffects: false },
    clean: false,
  },
  // Apart from the log, which must not grow for those who need no backup.
  {
    ...common,
    entry: { 'log/backup': 'src/libraries/log-backup/index.ts' },
    format: ['esm', 'cjs'],
    outputOptions: { ...common.outputOptions, codeSplitting: false },
    treeshake: { moduleSideEffects: false },
    clean: false,
  },
  // The program's side of an embedded node. Only its thread loads the server.
  {
    ...common,
    name: 'node',
    entry: { node: 'src/app/node/embedded/index.ts' },
    format: ['esm', 'cjs'],
    outputOptions: { ...common.outputOptions, codeSplitting: false },
    treeshake: { moduleSideEffects: false },
    clean: false,
  },
  // A client only: whoever adds or runs jobs loads nothing of the server.
  {
    ...common,
    name: 'queue',
    entry: { queue: 'src/libraries/queue/package/index.ts' },
    format: ['esm', 'cjs'],
    // The replicated log is a chunk that loads at its first use. Jest cannot `import()` it.
    outputOptions: (options, format) => ({
      ...options,
      ...common.outputOptions,
      chunkFileNames: `queue-[name]-[hash].${format === 'cjs' ? 'cjs' : 'js'}`,
      dynamicImportInCjs: false,
    }),
    treeshake: { moduleSideEffects: false },
    clean: false,
  },
  // A client too, and apart from the embedded log, which loads no network code.
  {
    ...common,
    name: 'replicated',
    plugins: [...common.plugins, lazyStore],
    entry: { 'log/replicated': 'src/libraries/replicated-log/package/index.ts' },
    format: ['esm', 'cjs'],
    outputOptions: { ...common.outputOptions, codeSplitting: false },
    treeshake: { moduleSideEffects: false },
    clean: false,
  },
  // Jest cannot require an ES module, so the test cluster needs a second copy of the server.
  {
    ...common,
    deps: { onlyBundle: BUNDLED },
    alias,
    entry: {
      testing: 'src/app/testing/index.ts',
      'protocol/index': 'src/kafka/protocol/index.ts',
    },
    format: 'cjs',
    outputOptions: { comments: false, dynamicImportInCjs: false },
    clean: false,
  },
  // The declarations of all entry points together, because each build of them compiles all sources.
  ...['.js', '.cjs'].map((js): UserConfig => ({
    ...common,
    name: 'types',
    outExtensions: () => ({ js }),
    entry: {
      'log/index': 'src/libraries/embedded-log/index.ts',
      'log/backup': 'src/libraries/log-backup/index.ts',
      'log/replicated': 'src/libraries/replicated-log/package/index.ts',
      node: 'src/app/node/embedded/index.ts',
      queue: 'src/libraries/queue/package/index.ts',
      testing: 'src/app/testing/index.ts',
      'protocol/index': 'src/kafka/protocol/index.ts',
    },
    format: 'esm',
    dts: { dtsOnly: true, sourcemap: false, tsconfig: 'tsconfig.build.json' },
    clean: false,
  })),
])
