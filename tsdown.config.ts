import { fileURLToPath } from 'node:url'
import { defineConfig } from 'tsdown'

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

const es2024 = fileURLToPath(new URL('src/base/es2024.ts', import.meta.url))
/** Node 20 lacks these. */
const inject: Record<string, [string, string]> = {
  'Map.groupBy': [es2024, 'groupBy'],
  'Promise.withResolvers': [es2024, 'withResolvers'],
}

const common = {
  platform: 'node',
  target: 'node20.19',
  inputOptions: { transform: { inject }, checks: { bundlerTimings: false } },
  // Node parses comments at every start. The declarations keep theirs.
  outputOptions: { comments: { jsdoc: false } },
  dts: { sourcemap: false, tsconfig: 'tsconfig.build.json' },
  fixedExtension: false,
} as const

/** The published package: few files, so that a start reads little; the entry points keep their names. */
export default defineConfig([
  {
    ...common,
    plugins: [asciiOnly],
    entry: {
      'cli/main': 'src/cli/main.ts',
      'console/worker': 'src/console/worker/main.ts',
      testing: 'src/testing/index.ts',
      'protocol/index': 'src/protocol/index.ts',
    },
    format: 'esm',
    clean: true,
  },
  // One file of its own for each module system: whoever embeds the log loads nothing of the server.
  {
    ...common,
    plugins: [asciiOnly],
    entry: { 'log/index': 'src/log/embedded/index.ts' },
    format: ['esm', 'cjs'],
    treeshake: { moduleSideEffects: false },
    clean: false,
  },
  // Jest cannot require an ES module, so the test cluster needs a second copy of the server.
  {
    ...common,
    plugins: [asciiOnly],
    entry: { testing: 'src/testing/index.ts' },
    format: 'cjs',
    outputOptions: { comments: false, dynamicImportInCjs: false },
    clean: false,
  },
])
