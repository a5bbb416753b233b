import { describe, expect } from 'vitest'
import { listAsync, statAsync } from '../async-disk.ts'
import { DIRECT_PAGE_BYTES, DiskError } from '../disk.ts'
import type { Disk, DiskErrorCode, DiskFile } from '../disk.ts'
import { conforms } from './harness.fixture.ts'
import type { MakeHarness } from './harness.fixture.ts'

/** What every {@link Disk} must do while no fault happens. */
export function diskConformance(name: string, make: MakeHarness): void {
  describe(`${name} conforms to Disk: files`, () => files(make))
  describe(`${name} conforms to Disk: names`, () => names(make))
}

function codeOf(call: () => unknown): DiskErrorCode | 'no error' {
  try {
    call()
  } catch (error) {
    expect(error).toBeInstanceOf(DiskError)
    return (error as DiskError).code
  }
  return 'no error'
}

async function laterCodeOf(call: () => Promise<unknown>): Promise<DiskErrorCode | 'no error'> {
  try {
    await call()
  } catch (error) {
    expect(error).toBeInstanceOf(DiskError)
    return (error as DiskError).code
  }
  return 'no error'
}

function contentOf(file: DiskFile): string {
  const target = Buffer.alloc(file.size())
  expect(file.read(target, 0)).toBe(target.length)
  return target.toString('latin1')
}

function bytes(text: string): Buffer {
  return Buffer.from(text, 'latin1')
}

function namesIn(disk: Disk, path: string): string[] {
  return disk
    .list(path)
    .map((entry) => `${entry.name}:${entry.kind}`)
    .sort()
}

function files(make: MakeHarness): void {
  conforms(make, 'open() keeps to its modes', ({ io: { disk }, root }) => {
    const path = `${root}/a`
    expect(codeOf(() => disk.open(path, 'read'))).toBe('NOT_FOUND')
    expect(codeOf(() => disk.open(path, 'write'))).toBe('NOT_FOUND')
    expect(codeOf(() => disk.open(`${root}/missing/a`, 'create'))).toBe('NOT_FOUND')
    disk.open(path, 'exclusive').close()
    expect(codeOf(() => disk.open(path, 'exclusive'))).toBe('EXISTS')
    const created = disk.open(path, 'create')
    created.write([bytes('kept')], 0)
    created.close()
    const again = disk.open(path, 'create')
    expect(contentOf(again)).toBe('kept')
    again.close()
    const reader = disk.open(path, 'read')
    expect(codeOf(() => reader.write([bytes('x')], 0))).toBe('OTHER')
    expect(contentOf(reader)).toBe('kept')
    reader.close()
  })

  conforms(make, 'write() gathers its buffers at the position', ({ io: { disk }, root }) => {
    const file = disk.open(`${root}/a`, 'create')
    expect(file.write([bytes('hello'), bytes(''), bytes(' '), bytes('world')], 0)).toBe(11)
    expect(file.write([bytes('J')], 0)).toBe(1)
    expect(file.write([], 3)).toBe(0)
    expect(file.write([bytes('')], 100)).toBe(0)
    expect(contentOf(file)).toBe('Jello world')
    expect(file.write([bytes('!')], 13)).toBe(1)
    expect(contentOf(file)).toBe('Jello world\0\0!')
    file.close()
  })

  conforms(make, 'write() takes more buffers than one system call', ({ io: { disk }, root }) => {
    const file = disk.open(`${root}/a`, 'create')
    const buffers = Array.from({ length: 3_000 }, (_, i) => bytes(`${i},`))
    const whole = buffers.join('')
    expect(file.write(buffers, 5)).toBe(whole.length)
    expect(contentOf(file)).toBe(`\0\0\0\0\0${whole}`)
    file.close()
  })

  conforms(make, 'writeAsync() does the same', async ({ io: { disk }, root }) => {
    const file = disk.open(`${root}/a`, 'create')
    const buffers = Array.from({ length: 3_000 }, (_, i) => bytes(`${i},`))
    const whole = buffers.join('')
    expect(await file.writeAsync(buffers, 3)).toBe(whole.length)
    expect(await file.writeAsync([], 0)).toBe(0)
    expect(contentOf(file)).toBe(`\0\0\0${whole}`)
    file.close()
  })

  conforms(make, 'read() stops at the end of the file', async ({ io: { disk }, root }) => {
    const file = disk.open(`${root}/a`, 'create')
    file.write([bytes('0123456789')], 0)
    const target = Buffer.alloc(6, '.')
    expect(file.read(target, 7)).toBe(3)
    expect(target.toString()).toBe('789...')
    expect(file.read(target, 10)).toBe(0)
    expect(file.read(target, 1_000)).toBe(0)
    expect(await file.readAsync(target, 2)).toBe(6)
    expect(target.toString()).toBe('234567')
    expect(await file.readAsync(target, 8)).toBe(2)
    expect(await file.readAsync(target, 50)).toBe(0)
    file.close()
  })

  conforms(make, 'truncate() cuts and extends with zeros', ({ io: { disk }, root }) => {
    const file = disk.open(`${root}/a`, 'create')
    file.write([bytes('0123456789')], 0)
    file.truncate(4)
    expect(contentOf(file)).toBe('0123')
    file.truncate(7)
    expect(contentOf(file)).toBe('0123\0\0\0')
    file.write([bytes('x')], 8)
    expect(contentOf(file)).toBe('0123\0\0\0\0x')
    file.close()
  })

  conforms(make, 'sync() succeeds, and again', async ({ io: { disk }, root }) => {
    const file = disk.open(`${root}/a`, 'create')
    file.write([bytes('abc')], 0)
    await Promise.all([file.sync(), file.sync()])
    file.syncNow()
    expect(contentOf(file)).toBe('abc')
    file.close()
  })

  conforms(make, 'reads show direct writes, padded with zeros', async ({ io: { disk }, root }) => {
    const file = disk.open(`${root}/a`, 'create')
    const expected = Buffer.alloc(40 * DIRECT_PAGE_BYTES, 'o')
    file.write([expected], 0)
    await file.sync()
    const direct = (await file.openDirect?.()) ?? null
    // Without direct writes, ordinary ones do the same.
    const write = async (text: string, page: number, isLater: boolean): Promise<void> => {
      const position = page * DIRECT_PAGE_BYTES
      const end = position + Math.ceil(text.length / DIRECT_PAGE_BYTES) * DIRECT_PAGE_BYTES
      expected.fill(0, position, end).write(text, position)
      if (direct === null) file.write([expected.subarray(position, end)], position)
      else if (isLater) await direct.writeAsync(bytes(text), position)
      else direct.write(bytes(text), position)
      expect(contentOf(file) === expected.toString()).toBe(true)
    }
    await write('long'.repeat(30_000), 2, true)
    await write('short', 1, false)
    await write('again', 1, true)
    direct?.close()
    direct?.close()
    if (direct !== null) expect(codeOf(() => direct.write(bytes('x'), 0))).toBe('OTHER')
    file.close()
  })

  conforms(make, 'two openings show one file', ({ io, other, root }) => {
    const writer = io.disk.open(`${root}/a`, 'create')
    const reader = other.disk.open(`${root}/a`, 'read')
    writer.write([bytes('shared')], 0)
    expect(contentOf(reader)).toBe('shared')
    writer.close()
    reader.close()
  })

  conforms(make, 'an open file outlives its name', async ({ io: { disk }, root }) => {
    const file = disk.open(`${root}/a`, 'create')
    file.write([bytes('still')], 0)
    disk.removeFile(`${root}/a`)
    file.write([bytes(' here')], 5)
    await file.sync()
    expect(contentOf(file)).toBe('still here')
    expect(disk.exists(`${root}/a`)).toBe(false)
    file.close()
  })

  conforms(make, 'a closed file refuses everything', async ({ io: { disk }, root }) => {
    const file = disk.open(`${root}/a`, 'create')
    file.close()
    file.close()
    const target = Buffer.alloc(1)
    expect(codeOf(() => file.size())).toBe('OTHER')
    expect(codeOf(() => file.read(target, 0))).toBe('OTHER')
    expect(codeOf(() => file.write([target], 0))).toBe('OTHER')
    expect(codeOf(() => file.truncate(0))).toBe('OTHER')
    expect(codeOf(() => file.syncNow())).toBe('OTHER')
    expect(await laterCodeOf(() => file.sync())).toBe('OTHER')
    expect(await laterCodeOf(() => file.readAsync(target, 0))).toBe('OTHER')
    expect(await laterCodeOf(() => file.writeAsync([target], 0))).toBe('OTHER')
  })

  conforms(make, 'close() lets calls under way finish', async ({ io: { disk }, root }) => {
    const file = disk.open(`${root}/a`, 'create')
    const written = file.writeAsync([bytes('under way')], 0)
    const synced = file.sync()
    file.close()
    // This file would reuse the descriptor if the first one had released it too early.
    const next = disk.open(`${root}/b`, 'create')
    expect(await written).toBe(9)
    await synced
    expect(next.size()).toBe(0)
    next.close()
    expect(disk.readFile(`${root}/a`).toString()).toBe('under way')
  })
}

function names(make: MakeHarness): void {
  conforms(make, 'writeFile() replaces, readFile() reads all', ({ io: { disk }, root }) => {
    expect(codeOf(() => disk.readFile(`${root}/a`))).toBe('NOT_FOUND')
    expect(codeOf(() => disk.writeFile(`${root}/x/a`, bytes('1')))).toBe('NOT_FOUND')
    disk.writeFile(`${root}/a`, bytes('longer text'))
    disk.writeFile(`${root}/a`, bytes('short'))
    expect(disk.readFile(`${root}/a`).toString()).toBe('short')
    disk.writeFile(`${root}/a`, bytes(''))
    expect(disk.readFile(`${root}/a`)).toHaveLength(0)
  })

  conforms(make, 'stat() and exists() tell what is there', ({ io: { disk, clock }, root }) => {
    expect(disk.stat(`${root}/a`)).toBeNull()
    expect(disk.stat(`${root}/a/b/c`)).toBeNull()
    expect(disk.exists(`${root}/a`)).toBe(false)
    disk.writeFile(`${root}/a`, bytes('123'))
    const stat = disk.stat(`${root}/a`)
    expect(stat).toMatchObject({ kind: 'file', sizeBytes: 3 })
    expect(Math.abs((stat?.modifiedMs ?? 0) - clock.wallMs())).toBeLessThan(5_000)
    expect(disk.stat(root)?.kind).toBe('directory')
    expect(disk.exists(root)).toBe(true)
    expect(disk.stat(`${root}/a/below-a-file`)).toBeNull()
  })

  conforms(make, 'a time that was set survives a rename', async ({ io: { disk }, root }) => {
    disk.writeFile(`${root}/a`, bytes('123'))
    await disk.setModifiedAsync?.(`${root}/a`, 1_700_000_000_000)
    disk.rename(`${root}/a`, `${root}/b`)
    expect(disk.stat(`${root}/b`)?.modifiedMs).toBe(1_700_000_000_000)
  })

  conforms(make, 'makeDirectory() makes what is missing', ({ io: { disk }, root }) => {
    disk.makeDirectory(`${root}/a/b/c`)
    disk.makeDirectory(`${root}/a/b/c`)
    disk.writeFile(`${root}/a/b/file`, bytes(''))
    expect(namesIn(disk, `${root}/a/b`)).toEqual(['c:directory', 'file:file'])
    expect(namesIn(disk, `${root}/a/b/c`)).toEqual([])
    expect(codeOf(() => disk.makeDirectory(`${root}/a/b/file`))).toBe('EXISTS')
    expect(codeOf(() => disk.list(`${root}/nowhere`))).toBe('NOT_FOUND')
    expect(codeOf(() => disk.list(`${root}/a/b/file`))).toBe('NOT_FOUND')
  })

  conforms(make, 'paths may be written in more than one way', ({ io: { disk }, root }) => {
    disk.makeDirectory(`${root}/a/b`)
    disk.writeFile(`${root}//a/./b/../file`, bytes('here'))
    expect(disk.readFile(`${root}/a/file`).toString()).toBe('here')
  })

  conforms(make, 'rename() replaces files and spares directories', ({ io: { disk }, root }) => {
    disk.makeDirectory(`${root}/d/inner`)
    disk.makeDirectory(`${root}/empty`)
    disk.writeFile(`${root}/a`, bytes('new'))
    disk.writeFile(`${root}/b`, bytes('old'))
    disk.rename(`${root}/a`, `${root}/b`)
    expect(disk.readFile(`${root}/b`).toString()).toBe('new')
    disk.rename(`${root}/b`, `${root}/d/b`)
    disk.rename(`${root}/d`, `${root}/e`)
    expect(namesIn(disk, root)).toEqual(['e:directory', 'empty:directory'])
    expect(namesIn(disk, `${root}/e`)).toEqual(['b:file', 'inner:directory'])
    expect(codeOf(() => disk.rename(`${root}/e`, `${root}/empty`))).toBe('EXISTS')
    expect(codeOf(() => disk.rename(`${root}/gone`, `${root}/x`))).toBe('NOT_FOUND')
    expect(codeOf(() => disk.rename(`${root}/e/b`, `${root}/gone/b`))).toBe('NOT_FOUND')
  })

  conforms(make, 'removing what is missing is no error', ({ io: { disk }, root }) => {
    disk.removeFile(`${root}/a`)
    disk.removeFile(`${root}/a/b`)
    disk.removeTree(`${root}/a/b`)
    disk.writeFile(`${root}/a`, bytes('x'))
    disk.removeFile(`${root}/a`)
    disk.makeDirectory(`${root}/t/u/v`)
    disk.writeFile(`${root}/t/u/f`, bytes('x'))
    disk.removeTree(`${root}/t`)
    expect(namesIn(disk, root)).toEqual([])
  })

  conforms(
    make,
    'removeAsync() removes files and trees, and what is missing',
    async ({ io, root }) => {
      const { disk } = io
      disk.writeFile(`${root}/a`, bytes('x'))
      disk.makeDirectory(`${root}/t/u`)
      disk.writeFile(`${root}/t/u/f`, bytes('x'))
      disk.writeFile(`${root}/f`, bytes('x'))
      await Promise.all(
        ['a', 't', 'gone', 'gone/b', 'f/b'].map((name) => disk.removeAsync(`${root}/${name}`)),
      )
      expect(namesIn(disk, root)).toEqual(['f:file'])
    },
  )

  conforms(make, 'statAsync() and listAsync() see the same', async ({ io: { disk }, root }) => {
    disk.writeFile(`${root}/a`, bytes('xyz'))
    disk.makeDirectory(`${root}/d`)
    for (const name of ['a', 'd', 'gone', 'a/b']) {
      expect(await statAsync(disk, `${root}/${name}`)).toEqual(disk.stat(`${root}/${name}`))
    }
    const entries = (await listAsync(disk, root)).map(({ name, kind }) => `${name}:${kind}`)
    expect(entries.sort()).toEqual(['a:file', 'd:directory'])
    expect(await laterCodeOf(() => listAsync(disk, `${root}/gone`))).toBe('NOT_FOUND')
  })

  conforms(make, 'closeAsync() closes, also twice', async ({ io: { disk }, root }) => {
    const file = disk.open(`${root}/a`, 'create')
    for (let count = 0; count < 2; count++) await (file.closeAsync?.() ?? file.close())
    expect(await laterCodeOf(() => file.sync())).toBe('OTHER')
  })

  conforms(make, 'syncDirectory() wants a directory', async ({ io: { disk }, root }) => {
    disk.writeFile(`${root}/a`, bytes('x'))
    await disk.syncDirectory(root)
    await disk.syncDirectory(root)
    expect(await laterCodeOf(() => disk.syncDirectory(`${root}/nowhere`))).toBe('NOT_FOUND')
  })

  conforms(make, 'lock() keeps a second one out until released', ({ io, other, root }) => {
    const path = `${root}/.lock`
    expect(codeOf(() => io.disk.lock(`${root}/nowhere/.lock`))).toBe('NOT_FOUND')
    const release = io.disk.lock(path)
    expect(namesIn(io.disk, root)).toEqual(['.lock:file'])
    expect(io.disk.stat(path)?.sizeBytes).toBe(0)
    expect(codeOf(() => other.disk.lock(path))).toBe('LOCKED')
    expect(codeOf(() => io.disk.lock(path))).toBe('LOCKED')
    release()
    release()
    const releaseOther = other.disk.lock(path)
    release()
    expect(codeOf(() => io.disk.lock(path))).toBe('LOCKED')
    releaseOther()
    expect(namesIn(io.disk, root)).toEqual(['.lock:file'])
  })

  conforms(make, 'space() is of the file system', ({ io: { disk }, root }) => {
    const { freeBytes, totalBytes } = disk.space(root)
    expect(freeBytes).toBeGreaterThan(0)
    expect(totalBytes).toBeGreaterThanOrEqual(freeBytes)
  })

  conforms(make, 'spaceAsync() measures the same', async ({ io: { disk }, root }) => {
    const { freeBytes, totalBytes } = await disk.spaceAsync(root)
    expect(totalBytes).toBe(disk.space(root).totalBytes)
    expect(freeBytes).toBeGreaterThan(0)
  })
}
