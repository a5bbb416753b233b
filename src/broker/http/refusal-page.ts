/** The HTML page that a browser gets when the console refuses a request. Other clients get JSON. */
import { escapeHidden, unicodeEscape } from '#foundation/base'
import { isConsolePath } from './access.ts'

/** The body of an error. Only a refusal that its reader can remedy has `advice`. */
interface Refusal {
  readonly error: string
  readonly advice?: string
}

const STYLE =
  ':root{color-scheme:light dark}body{font:14px/20px system-ui;margin:32px;max-width:88ch}h1{font-size:22px;font-weight:600}'
const POLICY = "default-src 'none'; style-src 'unsafe-inline'; frame-ancestors 'none'"

/** True if a browser navigates to the console. The page's own requests accept other types. */
export function wantsPage({ headers, url }: Request): boolean {
  const isNavigation = headers.get('accept')?.startsWith('text/html') === true
  return isNavigation && isConsolePath(new URL(url).pathname)
}

/** Puts a JSON error into words, with the same status and headers. Any other response stays as it is. */
export async function asPage(response: Response): Promise<Response> {
  const { status } = response
  const headers = new Headers(response.headers)
  if (status < 400 || headers.get('content-type') !== 'application/json') return response
  const { error, advice = '' } = (await response.json()) as Refusal
  headers.set('Content-Type', 'text/html; charset=utf-8')
  headers.set('Content-Security-Policy', POLICY)
  headers.delete('Content-Length')
  const page = `<!doctype html>
<html lang="en">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>Highwater</title>
<style>${STYLE}</style>
<main>
<h1>The console cannot be shown.</h1>
<p>${asHtml(error)}.</p>
<p>${asHtml(advice)}</p>
</main>
</html>
`
  return new Response(page, { status, headers })
}

function asHtml(text: string): string {
  return escapeHidden(text, unicodeEscape).replaceAll(/[&<>]/g, (it) => `&#${it.charCodeAt(0)};`)
}
