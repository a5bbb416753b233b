import { textOfFile } from '#foundation/base/text'

/** `File.text` knows only UTF-8. */
export async function textOf(file: File): Promise<string> {
  return textOfFile(new Uint8Array(await file.arrayBuffer()))
}
