import { execFileSync } from 'node:child_process'
import { chownSync, mkdtempSync, rmSync, statSync, utimesSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { nodeDisk } from './disk.ts'

function oldFile(): string {
  const folder = mkdtempSync(join(tmpdir(), 'highwater-open-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const path = join(folder, 'file')
  writeFileSync(path, 'bytes')
  utimesSync(path, 1, 2)
  return path
}

describe.runIf(process.platform === 'linux').each(['write', 'create'] as const)(
  'a file that is opened to %s',
  (mode) => {
    test('keeps its access time when it is read', async () => {
      const path = oldFile()
      for (const file of [nodeDisk.open(path, mode), await nodeDisk.openAsync(path, mode)]) {
        expect(file.read(Buffer.alloc(5), 0)).toBe(5)
        file.close()
      }
      expect(statSync(path).atimeMs).toBe(1_000)
    })

    test('may belong to another user', { tags: 'ci' }, () => {
      const program = `
      import { chmodSync } from 'node:fs'
      import { openLater, openNow } from ${JSON.stringify(join(import.meta.dirname, 'open.ts'))}
      for (const path of ['.', 'file']) chmodSync(path, 0o777)
      process.setuid(65534)
      openNow('file', '${mode}')
      openLater('file', '${mode}', (error) => console.log(String(error)))`
      const options = { cwd: join(oldFile(), '..'), encoding: 'utf8' } as const
      expect(execFileSync(process.execPath, ['--input-type=module', '-e', program], options)).toBe(
        'null\n',
      )
    })
  },
)

test.runIf(process.getuid?.() === 0)(
  "root's new files are readable by others only in the directory of another user",
  async () => {
    const folder = join(oldFile(), '..')
    const othersMay = async (name: string): Promise<number[]> => {
      const [now = '', later = '', whole = ''] = [1, 2, 3].map((it) => join(folder, name + it))
      nodeDisk.open(now, 'create').close()
      ;(await nodeDisk.openAsync(later, 'exclusive')).close()
      nodeDisk.writeFile(whole, Buffer.from('bytes'))
      return [now, later, whole].map((path) => statSync(path).mode & 0o007)
    }
    expect(await othersMay('own')).toEqual([0, 0, 0])
    chownSync(folder, 1234, 5678)
    expect(await othersMay('foreign')).toEqual(Array(3).fill(0o004 & ~process.umask()))
  },
)
