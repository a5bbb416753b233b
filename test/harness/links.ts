/** Follows the links of the manual, in a checkout, an installed package or an image: that is `root`. */
import { existsSync, globSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'

import { callsIn, productSources, stringOf } from '../../tools/reference/sources.ts'

interface Link {
  readonly file: string
  readonly anchor: string | undefined
}

export function linksOf(root: string, page: string): Link[] {
  const links = proseOf(root, page).matchAll(/\]\((?!\w+:)([^)#\s]*)(?:#([^)\s]+))?\)/g)
  return Array.from(links, ([, file = '', anchor]) => ({
    file: file === '' ? page : join(dirname(page), file),
    anchor,
  }))
}

/** The pages of an installation, without those of its dependencies. */
export function shippedPages(root: string): string[] {
  return globSync('**/*.md', { cwd: root, exclude: ['node_modules'] }).toSorted()
}

/** The links of these pages that lead to no file, or to no heading in it. */
export function brokenLinks(root: string, pages: readonly string[]): string[] {
  return pages.flatMap((page) => brokenOf(root, page, linksOf(root, page)))
}

/** The same for the pages and headings that the product's messages and its alerts name. */
export function brokenPointers(root: string): string[] {
  const alerts = 'deploy/monitoring/alerts.yaml'
  const urls = readFileSync(join(root, alerts), 'utf8').matchAll(/runbook_url: (.+)#(.+)/g)
  const runbook = Array.from(urls, ([, file = '', anchor]) => ({ file, anchor }))
  return [...brokenOf(root, alerts, runbook), ...brokenOf(root, 'a message', linksOfMessages())]
}

function linksOfMessages(): Link[] {
  const calls = productSources()
    .filter(({ text }) => text.includes('manualPage('))
    .flatMap(callsIn)
    .filter(({ callee }) => callee === 'manualPage')
  if (calls.length === 0) throw new Error('Cannot check the messages: found no call of manualPage')
  return calls.map(({ node, source }) => {
    const [file = '', heading] = node.arguments.map(
      (argument) => stringOf(argument) ?? `no literal in ${source.path}`,
    )
    return { file, anchor: heading === undefined ? undefined : anchorOf(heading) }
  })
}

function brokenOf(root: string, from: string, links: readonly Link[]): string[] {
  const leadsSomewhere = ({ file, anchor }: Link): boolean =>
    existsSync(join(root, file)) && (anchor === undefined || anchorsOf(root, file).includes(anchor))
  return links
    .filter((link) => !leadsSomewhere(link))
    .map(({ file, anchor = '' }) => `${from}: ${file}#${anchor}`)
}

/** A page without its code, where `#` begins no heading and `](` no link. */
function proseOf(root: string, page: string): string {
  return readFileSync(join(root, page), 'utf8').replaceAll(/^ *```.*?^ *```/gms, '')
}

/** By path. Hundreds of links lead to the longest pages. */
const anchors = new Map<string, string[]>()

function anchorsOf(root: string, page: string): string[] {
  return anchors.getOrInsertComputed(join(root, page), () =>
    (proseOf(root, page).match(/(?<=^#+ ).+/gm) ?? []).map(anchorOf),
  )
}

/** The anchor that GitHub gives to a heading. */
function anchorOf(heading: string): string {
  return heading
    .toLowerCase()
    .replaceAll(/[^\p{L}\p{N} _-]/gu, '')
    .replaceAll(' ', '-')
}
