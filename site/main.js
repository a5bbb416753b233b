/**
 * Builds the manual as a site in `site/dist`, and serves it on loopback.
 *
 *   --build      only build
 *   --port N     0 takes a free port
 */
import { cpSync, mkdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { preview } from 'vite'
import { build } from 'vitepress'

import { deadLinksOfSite } from './dead-links.js'
import { copyPages } from './pages.js'

const site = import.meta.dirname
const { values } = parseArgs({
  options: {
    build: { type: 'boolean' },
    port: { type: 'string', default: '4173' },
  },
})
const pages = join(site, '.cache/pages')
const outDir = join(site, 'dist')

function refuse(deadLinks) {
  if (deadLinks.length === 0) return
  console.error(`Cannot build the site: these links lead nowhere\n${deadLinks.join('\n')}`)
  rmSync(outDir, { recursive: true, force: true })
  process.exit(1)
}

rmSync(pages, { recursive: true, force: true })
mkdirSync(join(pages, 'public'), { recursive: true })
cpSync(join(site, '../console-ui/icon.svg'), join(pages, 'public/icon.svg'))
refuse(copyPages(join(site, '..'), pages))
await build(site)
refuse(deadLinksOfSite(outDir))

if (!values.build) {
  // VitePress's own server would listen on every address.
  const server = await preview({
    root: site,
    configFile: false,
    appType: 'mpa',
    preview: { host: '127.0.0.1', port: Number(values.port) },
  })
  console.log(`The manual is at ${server.resolvedUrls.local[0]}`)
}
