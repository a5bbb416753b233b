/** A thread whose job returns the size and the first byte. It dies of a first byte of 255. */
import { serveJobs } from './index.ts'

serveJobs((bytes) => {
  if (bytes[0] === 255) throw new Error('a bug')
  return [bytes.length, bytes[0] as number]
})
