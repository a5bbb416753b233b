/**
 * Lists the names that a program can use in the package's type declarations: what each entry point
 * exports, and the members of all types. `released-names.txt` has those of the released builds.
 *
 *     npm run build && node test/package/declared-names.ts dist   # prints the names of this build
 */
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

/** The bundler puts a hash into the name of a file that is no entry point. */
const SHARED_CHUNK = /-[\w-]{8}\.d\.ts$/
const MEMBER = /^ +(?:(?:static|readonly|get|set) )*(\w+)\??[:(<]/gm

export function declaredNames(dist: string): string[] {
  const names = globSync('**/*.d.ts', { cwd: dist }).flatMap((file) => {
    const code = readFileSync(join(dist, file), 'utf8').replaceAll(/\/\*.*?\*\//gs, '')
    const members = Array.from(code.matchAll(MEMBER), ([, name]) => `.${name}`)
    if (SHARED_CHUNK.test(file)) return members
    const exported = /^export \{(.*)\}/m.exec(code)?.[1]?.match(/\w+(?=,| $)/g) ?? []
    return [...members, ...exported.map((name) => `${file.replace('.d.ts', '')}:${name}`)]
  })
  return [...new Set(names)].toSorted()
}

if (import.meta.main) console.log(declaredNames(process.argv[2] ?? 'dist').join('\n'))
