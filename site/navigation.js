import { readFileSync } from 'node:fs'
import { join } from 'node:path'

/** A group for each heading of `docs/README.md`, with the pages that it names, each page once. */
export function sidebarOf(pages) {
  const read = (page) => readFileSync(join(pages, page), 'utf8')
  const seen = new Set()
  return read('docs/index.md')
    .split(/^(?=## )/m)
    .map((part, index) => {
      const named = [...new Set(part.match(/(?<=\]\()\/[^)#]+\.md/g))]
      const own = named.filter((page) => !seen.has(page) && seen.add(page))
      const items = own.map((link) => ({ text: titleOf(read(link)), link }))
      if (index > 0) return { text: titleOf(part), collapsed: true, items }
      const first = [
        { text: 'Overview', link: '/' },
        { text: 'Find your task', link: '/docs/' },
      ]
      return { text: 'Start', items: [...first, ...items] }
    })
}

function titleOf(markdown) {
  return /^#+ (.+)/m.exec(markdown)[1].replaceAll('`', '').replaceAll('<', '&lt;')
}
