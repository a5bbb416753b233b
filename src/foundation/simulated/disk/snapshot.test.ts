import { describe, expect, it } from 'vitest'
import { World } from '../index.ts'
import type { DiskSnapshot, Machine } from '../index.ts'

function write({ volume }: Machine, path: string, text: string, isSynced = false): void {
  volume.makeDirectory(path.slice(0, path.lastIndexOf('/')))
  const place = volume.find(path, 'write')
  const node = place.node?.kind === 'file' ? place.node : volume.createFile(place)
  node.image.write(Buffer.from(text), 0)
  volume.account(node)
  if (!isSynced) return
  node.image.completeSync(node.image.beginSync())
  volume.beginDirectorySync(place.directory)()
}

function filesIn(machine: Machine, path: string): Record<string, string> {
  const { disk } = machine.process('test').io
  const names = disk.list(path).map(({ name }) => name)
  return Object.fromEntries(names.map((name) => [name, String(disk.readFile(`${path}/${name}`))]))
}

describe('a snapshot of a disk', () => {
  it('rolls one directory back for good, as often as it is restored', () => {
    const machine = new World({ seed: 1 }).machine('a')
    write(machine, '/d/x', 'old')
    const snapshot: DiskSnapshot = machine.volume.snapshot('/d')
    write(machine, '/other/z', 'stays', true)
    const { usedBytes } = machine.volume
    for (const keepChance of [0, 1]) {
      write(machine, '/d/x', 'newer')
      write(machine, '/d/y', 'later', true)
      machine.volume.restore(snapshot)
      expect(machine.volume.usedBytes).toBe(usedBytes)
      expect(filesIn(machine, '/other')).toEqual({ z: 'stays' })
      machine.powerCut(keepChance)
      machine.powerOn()
      expect(filesIn(machine, '/d')).toEqual({ x: 'old' })
    }
  })

  it('clones what is on the device onto another machine', () => {
    const world = new World({ seed: 1 })
    const [a, b] = [world.machine('a'), world.machine('b')]
    write(a, '/d/x', 'synced', true)
    write(a, '/d/x', 'cached')
    write(a, '/d/y', 'cached')
    b.volume.restore(a.volume.snapshot('/d', 'device'), '/copy/d')
    expect(filesIn(b, '/copy/d')).toEqual({ x: 'synced' })
  })

  it('is not restored under a program that has a file open', () => {
    const machine = new World({ seed: 1 }).machine('a')
    write(machine, '/d/x', 'old')
    machine.volume.file('/d/x').openCount = 1
    expect(() => machine.volume.restore(machine.volume.snapshot())).toThrow('a file in it is open')
  })
})
