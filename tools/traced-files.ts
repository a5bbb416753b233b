/**
 * Shows file tracers what the package loads by a computed name: thread entries, the console's page,
 * addons and rarely used packages. A tracer, such as `@vercel/nft` or that of Next.js, copies only
 * the files that it finds by reading the code.
 *
 * So the build writes lists of literal `require.resolve` calls, and each entry point imports one in
 * a function that nobody calls. A bundler must not follow them, because it would fail at the first
 * addon. Bundlers resolve the `module` condition and tracers do not, so `imports` in package.json
 * gives bundlers an empty module.
 */
import type { Rolldown } from 'tsdown'
import { THREAD_ENTRIES } from '../src/foundation/base/package-files.ts'
import { LAZY_PACKAGES } from '../src/foundation/base/packages.ts'

/** The entry points that can run a node. The others need only the packages. */
const SERVER_ENTRIES = ['node', 'testing', 'cli/main']

/** We load this addon's builds directly. All are listed, since a program may be built on another platform. */
const LOCK_ADDON = 'fs-native-extensions'
const LOCK_BUILDS = ['linux', 'darwin', 'win32'].flatMap((system) =>
  ['x64', 'arm64'].map((cpu) => `prebuilds/${system}-${cpu}/${LOCK_ADDON}.node`),
)

/**
 * Its `exports` hide the builds. Next.js follows a path that begins at its manifest. `@vercel/nft`
 * does not, so it gets the two usual places: beside our package, and inside it.
 */
function usesOfLockBuild(file: string): string[] {
  const folder = `require('node:path').dirname(require.resolve('${LOCK_ADDON}/package'))`
  return [
    `require('node:fs').readFileSync(require('node:path').join(${folder}, '${file}'))`,
    `require.resolve('../../../${LOCK_ADDON}/${file}')`,
    `require.resolve('../../node_modules/${LOCK_ADDON}/${file}')`,
  ]
}

const PACKAGES = LAZY_PACKAGES.flatMap((name) =>
  name === LOCK_ADDON ? LOCK_BUILDS.flatMap(usesOfLockBuild) : [`require.resolve('${name}')`],
)
const THREADS = Object.keys(THREAD_ENTRIES).map((name) => `../${name}.js`)

const FILES = {
  'none.js': ['export {}'],
  // In a `try`, a tracer accepts that an optional package is not installed.
  'packages.cjs': PACKAGES.map((use) => `try { ${use} } catch {}`),
  'server.cjs': [
    ...['./packages.cjs', ...THREADS].map((id) => `require.resolve('${id}')`),
    "require('node:fs').readdirSync(require('node:path').join(__dirname, '../console/page'))",
  ],
}

const NOTE = '// For file tracers, such as that of Next.js. It never runs.'

export const writeTracedFiles: Rolldown.Plugin = {
  name: 'write-traced-files',
  generateBundle() {
    for (const [name, lines] of Object.entries(FILES)) {
      const source = [NOTE, ...lines, ''].join('\n')
      this.emitFile({ type: 'asset', fileName: `traced/${name}`, source })
    }
  },
}

/** It runs last, because the build would remove the function as dead code. */
export const importTracedFiles: Rolldown.Plugin = {
  name: 'import-traced-files',
  generateBundle({ format }, bundle) {
    for (const chunk of Object.values(bundle)) {
      if (chunk.type !== 'chunk' || !chunk.isEntry || !/\.c?js$/.test(chunk.fileName)) continue
      if (chunk.name in THREAD_ENTRIES) continue
      const list = SERVER_ENTRIES.includes(chunk.name) ? 'server' : 'packages'
      const load = format === 'cjs' ? 'require' : 'import'
      chunk.code += `\n${NOTE}\n() => ${load}("#traced/${list}");\n`
    }
  },
}
