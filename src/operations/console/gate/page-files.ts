/** Serves the page's files from memory. They are stored gzipped, and read or bundled at the first request. */
import { extname } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { gunzip } from 'node:zlib'
import { filesWrittenBy, readFolder } from '#foundation/io/node/host'
import { PAGE_SOURCE } from './places.ts'

const CONTENT_TYPES: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.svg': 'image/svg+xml',
}

const PAGE_POLICY =
  "default-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
/** The Avro and Protobuf libraries compile schemas to code. So their web worker may use eval, but may open no connection. */
const DECODER_POLICY = "default-src 'none'; script-src 'self' 'unsafe-eval'"

export class PageFiles {
  #files: Promise<Map<string, Buffer>> | null = null

  async serve(name: string, request: Request): Promise<Response> {
    this.#files ??= loadFiles().catch((error: unknown) => {
      this.#files = null
      throw new Error(`Cannot load the console's page: ${(error as Error).message}`)
    })
    const zipped = (await this.#files).get(`${name}.gz`)
    if (zipped === undefined) return Response.json({ error: 'No such file' }, { status: 404 })
    const headers = new Headers({
      'Content-Type': CONTENT_TYPES[extname(name)] ?? 'text/plain; charset=utf-8',
      'Content-Security-Policy': name.startsWith('decoder-') ? DECODER_POLICY : PAGE_POLICY,
      // The other files have a hash of their content in their names.
      'Cache-Control': /\.(html|txt)$/.test(name) ? 'no-cache' : 'max-age=31536000, immutable',
      Vary: 'Accept-Encoding',
    })
    if (request.headers.get('accept-encoding')?.includes('gzip') !== true) {
      return new Response(await promisify(gunzip)(zipped), { headers })
    }
    headers.set('Content-Encoding', 'gzip')
    return new Response(zipped, { headers })
  }
}

function loadFiles(): Promise<Map<string, Buffer>> {
  return 'folder' in PAGE_SOURCE
    ? readFolder(fileURLToPath(PAGE_SOURCE.folder))
    : filesWrittenBy(fileURLToPath(PAGE_SOURCE.script))
}
