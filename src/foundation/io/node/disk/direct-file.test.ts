/** The conformance suite checks what direct writes do. This checks where they are used, and how. */
import * as fs from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { nodeDisk } from './disk.ts'

const FOLDERS = [tmpdir(), '/dev/shm'].filter((folder) => fs.existsSync(folder))
const SYNCED_DIRECT = fs.constants.O_DIRECT | fs.constants.O_DSYNC

/** How many of this process's descriptors for `path` have both O_DIRECT and O_DSYNC (proc(5)). */
function syncedDirectCount(path: string): number {
  return fs.readdirSync('/proc/self/fd').filter((fd) => {
    try {
      if (fs.readlinkSync(`/proc/self/fd/${fd}`) !== path) return false
    } catch {
      return false // It was closed meanwhile.
    }
    const flags = /^flags:\s*(\d+)/m.exec(fs.readFileSync(`/proc/self/fdinfo/${fd}`, 'utf8'))
    return (parseInt(flags?.[1] ?? '0', 8) & SYNCED_DIRECT) === SYNCED_DIRECT
  }).length
}

test.each(FOLDERS)('%s has direct writes only if it is ext4 or XFS on Linux', async (parent) => {
  const folder = fs.realpathSync(fs.mkdtempSync(join(parent, 'highwater-direct-')))
  const path = join(folder, 'file')
  const file = nodeDisk.open(path, 'create')
  try {
    file.write([Buffer.alloc(4096)], 0)
    const direct = await file.openDirect?.()
    const isKnown = [0xef53, 0x5846_5342].includes(fs.statfsSync(folder).type)
    if (process.platform !== 'linux' || !isKnown) return expect(direct).toBeNull()
    expect(syncedDirectCount(path)).toBe(1)
    // A running write keeps the descriptor.
    const writing = direct?.writeAsync(Buffer.from('x'), 0)
    direct?.close()
    await writing
    expect([syncedDirectCount(path), fs.readFileSync(path, 'utf8')[0]]).toEqual([0, 'x'])
  } finally {
    file.close()
    fs.rmSync(folder, { recursive: true })
  }
})
