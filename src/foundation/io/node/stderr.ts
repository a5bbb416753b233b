/** Writes to stderr off the event loop, so that a stalled reader cannot stop the node. */
import type { Utf8Stream } from 'node:fs'

/** While this much waits for the reader, further text is dropped. */
const WAITING_BYTES_MAX = 16 * 1024 * 1024

let stream: Utf8Stream | null = null

export function writeToStderr(text: string): void {
  stream ??= openStream()
  stream.write(text)
}

function openStream(): Utf8Stream {
  // Node loads the class when it is first read, so a program that logs nothing does not pay for it.
  const fs = process.getBuiltinModule('node:fs')
  const opened = new fs.Utf8Stream({ fd: 2, sync: false, maxLength: WAITING_BYTES_MAX })
  // The reader may exit (`2>&1 | head`), or the file's disk may be full. The next text tries again.
  let isFailing = false
  opened.on('error', () => (isFailing = true))
  opened.on('write', () => (isFailing = false))
  process.on('exit', () => {
    // `flushSync` would repeat a failing write for ever.
    if (!isFailing) opened.flushSync()
  })
  return opened
}
