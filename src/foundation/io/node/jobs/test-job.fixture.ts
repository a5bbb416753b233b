/** A thread whose job returns the size and the first byte. It hangs at 254, and dies of 255. */
import { serveJobs } from './index.ts'

serveJobs((bytes) => {
  if (bytes[0] === 254) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0)
  if (bytes[0] === 255) throw new Error('a bug')
  return [bytes.length, bytes[0] as number]
})
