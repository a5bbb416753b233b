/**
 * Copies the README, and all that its links reach, into the folder that VitePress builds. The pages
 * also link to source files and folders, as one may on GitHub. Each of those becomes a page.
 */
import { cpSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { extname, join, posix } from 'node:path'

/** Code, in which `](` begins no link, or a link's file and anchor. */
const CODE_OR_LINK = /^ *```.*?^ *```|`[^`\n]+`|\]\((?!\w+:)([^)#\s]+)(#[^)\s]*)?\)/gms
const IMAGE = /\.(png|svg)$/
const UNSEARCHED = '---\nsearch: false\n---\n\n'

/** Returns the links that lead to no file. */
export function copyPages(root, target) {
  const statOf = (path) => statSync(join(root, path), { throwIfNoEntry: false })
  const reached = new Set(['README.md'])
  const dead = []

  function follow(from, link) {
    let path = posix.join(posix.dirname(from), link).replace(/\/$/, '')
    if (path.startsWith('..') || statOf(path) === undefined) {
      dead.push(`${from}: ${link}`)
      return link
    }
    if (statOf(path).isDirectory() && statOf(`${path}/README.md`)) path += '/README.md'
    reached.add(path)
    return IMAGE.test(path) ? `./${link}` : `/${pageOf(path)}`
  }

  for (const path of reached) {
    const copy = join(target, IMAGE.test(path) ? path : pageOf(path))
    mkdirSync(join(copy, '..'), { recursive: true })
    if (IMAGE.test(path)) cpSync(join(root, path), copy)
    else {
      const text = statOf(path).isDirectory() ? listing(root, path) : markdownOf(root, path)
      const relink = (all, link, anchor = '') => (link ? `](${follow(path, link)}${anchor})` : all)
      writeFileSync(copy, text.replaceAll(CODE_OR_LINK, relink))
    }
  }
  return dead
}

function pageOf(path) {
  if (path.endsWith('.md')) return path.replace(/README\.md$/, 'index.md')
  // VitePress leaves out the files whose name begins with a dot.
  return `${path.replaceAll(/(?<=^|\/)\./g, '_')}.md`
}

function markdownOf(root, path) {
  const text = readFileSync(join(root, path), 'utf8')
  // These two name every subject, and would stand before the pages that explain it.
  if (path === 'CHANGELOG.md' || path === 'docs/README.md') return UNSEARCHED + text
  if (path.endsWith('.md')) return text
  const language = /^\.(js|json|ts|yaml)$/.test(extname(path)) ? extname(path).slice(1) : 'text'
  return `${UNSEARCHED}# \`${path}\`\n\n\`\`\`\`${language}\n${text}\`\`\`\`\n`
}

function listing(root, path) {
  const items = readdirSync(join(root, path))
    .filter((name) => name !== 'node_modules')
    .map((name) => `- [\`${name}\`](${posix.basename(path)}/${name})\n`)
  return `${UNSEARCHED}# \`${path}\`\n\n${items.join('')}`
}
