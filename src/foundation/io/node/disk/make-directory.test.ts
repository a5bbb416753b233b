import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { nodeDisk } from './disk.ts'

test.for(['before', 'after'])(
  'a directory is made although another process makes its parent just %s our first try',
  (when) => {
    const { mkdirSync } = fs
    const root = fs.mkdtempSync(join(tmpdir(), 'highwater-parent-'))
    const makeParent = () => mkdirSync(join(root, 'data'), { recursive: true })
    const spy = vi.spyOn(fs, 'mkdirSync').mockImplementationOnce((path) => {
      if (when === 'before') makeParent()
      try {
        mkdirSync(path)
        return undefined
      } finally {
        makeParent()
      }
    })
    syncBuiltinESMExports()
    onTestFinished(() => {
      spy.mockRestore()
      syncBuiltinESMExports()
      fs.rmSync(root, { recursive: true })
    })
    nodeDisk.makeDirectory(join(root, 'data/node-1'))
    expect(fs.readdirSync(join(root, 'data'))).toEqual(['node-1'])
  },
)
