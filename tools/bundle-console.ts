/**
 * Bundles the console's page into gzipped files: `node tools/bundle-console.ts FOLDER`.
 * `npm run build` runs it for the package. In a checkout, the node runs it at the first request.
 */
import { createHash } from 'node:crypto'
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { gzipSync } from 'node:zlib'
import { build } from 'rolldown'
import { LIBRARIES_FILE, librariesOf, licensesOf } from './libraries.ts'

const source = join(import.meta.dirname, '..', 'console-ui')
const target = process.argv[2] ?? ''
if (target === '') throw new Error('Cannot bundle the console: wanted the folder to write to')
const moduleIds: string[] = []

function read(...path: string[]): string {
  return readFileSync(join(...path), 'utf8')
}

function write(name: string, content: string): void {
  writeFileSync(join(target, `${name}.gz`), gzipSync(content, { level: 9 }))
}

/** Returns the file's name, which has a hash of the content in it. */
function writeHashed(name: string, content: string): string {
  const hash = createHash('sha256').update(content).digest('hex').slice(0, 8)
  const hashed = name.replace('.', `-${hash}.`)
  write(hashed, content)
  return hashed
}

/** Returns the name of the entry's file. All its files begin with `name`. */
async function bundle(
  name: string,
  entry: string,
  define: Record<string, string>,
): Promise<string> {
  const { output } = await build({
    input: join(source, entry),
    cwd: source,
    platform: 'browser',
    write: false,
    transform: { define },
    // The schema parsers import `base` as a whole. Its files that need Node are unused, and fall away.
    external: /^node:/,
    treeshake: { moduleSideEffects: (id) => id.startsWith(source) },
    // Its main file hides its imports from a bundler.
    resolve: { alias: { 'jsonc-parser$': 'jsonc-parser/lib/esm/main.js' } },
    output: {
      minify: true,
      entryFileNames: `${name}-[hash].js`,
      chunkFileNames: `${name}-[name]-[hash].js`,
    },
  })
  for (const chunk of output) {
    if (chunk.type !== 'chunk') continue
    const builtin = chunk.imports.find((it) => it.startsWith('node:'))
    if (builtin) throw new Error(`Cannot bundle the console: ${chunk.fileName} needs ${builtin}`)
    write(chunk.fileName, chunk.code)
    moduleIds.push(...chunk.moduleIds)
  }
  return output[0].fileName
}

mkdirSync(target, { recursive: true })
const decoder = await bundle('decoder', 'decode/decoder.ts', {})
const main = await bundle('main', 'main.tsx', { DECODER_FILE: JSON.stringify(decoder) })
const styles = readdirSync(join(source, 'styles'))
  .sort()
  .map((name) => read(source, 'styles', name))
const html = read(source, 'index.html')
  .replace('main.js', main)
  .replace('style.css', writeHashed('style.css', styles.join('')))
  .replace('icon.svg', writeHashed('icon.svg', read(source, 'icon.svg')))
write('index.html', html)
const libraries = librariesOf(moduleIds)
write('licenses.txt', licensesOf(libraries))
writeFileSync(join(target, LIBRARIES_FILE), JSON.stringify(libraries))
