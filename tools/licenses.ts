/** The licenses of bundled libraries ask that their text goes with them. */
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

/** The licenses of all packages that the modules of a bundle come from. */
export function licensesOf(moduleIds: readonly string[]): string {
  const folders = moduleIds.flatMap(
    (id) => /^[^\0]*node_modules[\\/](@[^\\/]+[\\/])?[^\\/]+/.exec(id)?.[0] ?? [],
  )
  return [...new Set(folders)].sort().map(licenseOf).join('\n')
}

function licenseOf(folder: string): string {
  const read = (file: string): string => readFileSync(join(folder, file), 'utf8')
  const { name } = JSON.parse(read('package.json')) as { name: string }
  const file = readdirSync(folder).find((it) => /^licen[sc]e/i.test(it))
  if (file === undefined) throw new Error(`Cannot bundle ${name}: it has no license file`)
  return `# ${name}\n\n${read(file)}`
}
