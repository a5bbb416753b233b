/** Tells what a power cut could take from a real folder, by watching this process's calls of `node:fs`. */
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { basename, dirname, join, relative } from 'node:path'
import { vi } from 'vitest'

/** Runs `work`, and returns the names and contents below `root` that it has changed and not flushed. */
export async function unflushedBy(root: string, work: () => unknown): Promise<string[]> {
  const below = (): string[] =>
    fs.readdirSync(root, { recursive: true, encoding: 'utf8' }).map((name) => join(root, name))
  const before = below()
  const flushed = new Map([root, ...before].map((path) => [inodeOf(path), contentOf(path)]))
  const spies = (['fsync', 'fsyncSync', 'fdatasync', 'fdatasyncSync'] as const).map((name) => {
    const flush = fs[name] as (...args: unknown[]) => void
    return vi.spyOn(fs, name).mockImplementation((descriptor: number, ...rest: unknown[]) => {
      const { ino } = fs.fstatSync(descriptor, { bigint: true })
      const path = [root, ...below()].find((it) => inodeOf(it) === ino)
      if (path !== undefined) flushed.set(ino, contentOf(path))
      flush(descriptor, ...rest)
    })
  })
  syncBuiltinESMExports()
  try {
    await work()
  } finally {
    for (const spy of spies) spy.mockRestore()
    syncBuiltinESMExports()
  }
  return [...new Set([...before, ...below()])].flatMap((path) => {
    const names = flushed.get(inodeOf(dirname(path)))
    if (!fs.existsSync(path))
      return names?.includes(`/${basename(path)}=`) ? `the removal of ${relative(root, path)}` : []
    if (!names?.includes(entryOf(path))) return `the name ${relative(root, path)}`
    const isLost =
      fs.statSync(path).isFile() && (flushed.get(inodeOf(path)) ?? '') !== contentOf(path)
    return isLost ? `the content of ${relative(root, path)}` : []
  })
}

function inodeOf(path: string): bigint | undefined {
  return fs.statSync(path, { bigint: true, throwIfNoEntry: false })?.ino
}

function entryOf(path: string): string {
  return `/${basename(path)}=${inodeOf(path)}/`
}

function contentOf(path: string): string {
  if (fs.statSync(path).isFile()) return fs.readFileSync(path, 'latin1')
  return fs
    .readdirSync(path)
    .map((name) => entryOf(join(path, name)))
    .join('')
}
