/** A player's program whose seed 1 never ends, 2 ends the process, and 3 does not load. */
process.on('message', ({ seed }: { seed: number }) => {
  if (seed === 3) throw new Error('no such module')
  process.send?.('loaded', () => {
    if (seed === 1) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 60_000)
    if (seed === 2) throw new Error('a stray error')
    process.send?.({ failure: null, cpuMs: process.pid, residentBytes: 0 })
  })
})
