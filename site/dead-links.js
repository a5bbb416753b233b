import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

/** The links of the built site that lead to no page, or to no heading. VitePress checks only pages. */
export function deadLinksOfSite(folder) {
  const files = readdirSync(folder, { recursive: true }).filter((file) => file.endsWith('.html'))
  const pages = new Map(
    files.map((file) => {
      const html = readFileSync(join(folder, file), 'utf8')
      const ids = new Set(html.match(/(?<= id=")[^"]+/g))
      const links = new Set(html.match(/(?<=<a [^>]*href=")(?!\w+:)[^"]+/g))
      return [`/${file.replaceAll('\\', '/')}`, { ids, links }]
    }),
  )
  return [...pages].flatMap(([page, { links }]) =>
    [...links]
      .filter((link) => {
        const { pathname, hash } = new URL(link, `file://${page}`)
        const target = pages.get(decodeURI(pathname).replace(/\/$/, '/index.html'))
        return !target || (hash !== '' && !target.ids.has(decodeURI(hash.slice(1))))
      })
      .map((link) => `${page}: ${link}`),
  )
}
