import { visible } from './visible-text.ts'

/** Lets the browser save `parts` as a file. */
export function download(parts: BlobPart[], name: string): void {
  const link = document.createElement('a')
  link.href = URL.createObjectURL(new Blob(parts, { type: 'application/octet-stream' }))
  link.download = visible(name)
  link.click()
  URL.revokeObjectURL(link.href)
}
