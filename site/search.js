/** What the search finds, and in which order. `test/docs/site.e2e.ts` has the questions that it must answer. */

/** A table with this many rows is looked up by the row, so each row is a hit of its own. */
const LONG_TABLE_ROWS = 12

/** The anchor that GitHub gives to a heading. */
export function slugify(text) {
  return text
    .toLowerCase()
    .replaceAll(/[^\p{L}\p{N} _-]/gu, '')
    .replaceAll(' ', '-')
}

export function textOfCell({ children }) {
  return children.map(({ content }) => content).join('')
}

/** A plugin for markdown-it: gives an anchor to each row of a long table. */
export function anchorRows(md) {
  md.core.ruler.push('anchor_rows', ({ tokens }) => {
    const taken = new Set()
    let rows = []
    for (const [index, token] of tokens.entries()) {
      if (token.type === 'tbody_open') rows = []
      if (token.type === 'tr_open') rows.push(index)
      if (token.type !== 'tbody_close' || rows.length < LONG_TABLE_ROWS) continue
      for (const row of rows) {
        let id = `row-${slugify(textOfCell(tokens[row + 2])).slice(0, 60)}`
        while (taken.has(id)) id += '-'
        taken.add(id)
        tokens[row].attrSet('id', id)
      }
    }
  })
}

const ROW = /<tr id="(row-[^"]*)">\s*<td[^>]*>(.*?)<\/td>(.*?)<\/tr>/gs

function* sectionsOf(_file, html) {
  const [, ...parts] = html.split(
    /<h(\d) id="([^"]*)"[^>]*>(.*?)<a class="header-anchor".*?<\/h\1>/,
  )
  let path = []
  for (let index = 0; index < parts.length; index += 4) {
    const [level, anchor, title, body] = parts.slice(index, index + 4)
    path = path.slice(0, level - 1)
    path[level - 1] = textOf(title)
    const titles = path.filter(Boolean)
    yield { anchor, titles, text: textOf(body.replaceAll(ROW, '')) }
    for (const [, id, first, rest] of body.matchAll(ROW)) {
      yield { anchor: id, titles: [...titles, textOf(first)], text: textOf(rest) }
    }
  }
}

/** Entities stay, because the search shows a title as HTML. */
function textOf(html) {
  return html
    .replaceAll(/<!--.*?-->|<span class="lang">.*?<\/span>/gs, '')
    .replaceAll(/<[^>]*>/g, '')
    .trim()
}

// VitePress sends the source of these functions to the browser, so they can use nothing outside them.
export const miniSearch = {
  _splitIntoSections: sectionsOf,
  options: {
    // A newcomer's words become those of the manual.
    tokenize: (text) =>
      text
        .replaceAll(/&#?\w+;/g, ' ')
        .replaceAll(/\bENOSPC\b|\b(no|out of) (disk )?space\b/gi, 'full disk')
        .replaceAll(/\bfill(s|ed|ing)? up\b/gi, 'full')
        .replaceAll(/\brecover\w*(?=( \w+){0,3} backup)/gi, 'restore')
        .replaceAll(/\bdisaster recovery\b/gi, 'restore backup')
        .replaceAll(/\baccess denied\b/gi, 'ACL')
        .replaceAll(/\bnot a number\b/gi, 'NaN')
        .split(/[^\p{L}\p{N}]+/u),
    processTerm: (term) => {
      const word = term.toLowerCase()
      const filler =
        /^(a|an|and|are|be|can|do|does|for|from|has|how|i|if|in|is|it|its|my|of|on|or|that|the|to|was|what|when|which|with)$/
      if (word === '' || filler.test(word)) return null
      if (/^(acls?|rights|roles?|permissions?|privileges?|(un)?authorized)$/.test(word))
        return 'acl'
      if (/^(twice|double|(de)?duplicat\w+|repeat(s|ed)?)$/.test(word)) return 'twice'
      // One stem for "restore", "restores", "restored" and "restoring".
      return word.replace(/(?<=...)ies$/, 'y').replace(/(?<=....)(ing|ed|es|e)$|(?<=..[^s])s$/, '')
    },
  },
  searchOptions: {
    prefix: (term, index, terms) => index === terms.length - 1 && term.length > 1,
    fuzzy: (term) => term.length > 5 && 1,
    weights: { prefix: 0.2, fuzzy: 0.2 },
    boost: { title: 3, titles: 2, text: 2 },
    // With the default `b` of 0.7, a table's short row would beat the section that explains it.
    bm25: { k: 1.2, b: 0.4, d: 0.5 },
    // These lists have an entry for every name, which would stand before the guide to a task.
    boostDocument: (id) =>
      /\/reference\/(commands|log-events|metrics|protocol|settings)\./.test(id) ? 0.6 : 1,
  },
}
