/**
 * The test's own disks tell the truth: after a power cut what was flushed is there, and what was not is gone.
 *
 * @module-tag ci
 */
import {
  closeSync,
  existsSync,
  fdatasyncSync,
  fsyncSync,
  openSync,
  readFileSync,
  writeSync,
} from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { PoweredDisks } from '../harness/powered-disks.ts'
import { run } from '../harness/processes.ts'

test('a power cut takes what was not flushed, and only that', async ({ skip }) => {
  const obstacle = await PoweredDisks.obstacle()
  if (obstacle !== null) skip(obstacle)
  // Of numbers that are always 0, nothing survives by chance.
  const disks = await PoweredDisks.create(['disk'], { sizeMib: 16, random: () => 0 })
  try {
    // At a cut, Linux may confirm the fsync of a block that had not been written before, and lose it.
    const { stdout } = await run('filefrag', ['-v', join(disks.root, '../drives/0.img')])
    expect(stdout).toContain('found')
    expect(stdout).not.toContain('unwritten')
    const [folder = ''] = disks.folders
    const path = join(folder, 'file')
    const fd = openSync(path, 'w')
    writeSync(fd, 'flushed')
    fsyncSync(fd)
    const dir = openSync(folder, 'r')
    fsyncSync(dir)
    writeSync(fd, 'lost', 0)
    closeSync(openSync(join(folder, 'nameless'), 'w'))
    await disks.cut()
    expect(() => fdatasyncSync(fd)).toThrow('EIO')
    for (const open of [fd, dir]) closeSync(open)
    await disks.restore()
    expect(readFileSync(path, 'utf8')).toBe('flushed')
    expect(existsSync(join(folder, 'nameless'))).toBe(false)
  } finally {
    await disks.close()
  }
})
