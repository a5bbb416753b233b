/** Reads a page of the manual as the steps that its reader takes. README.md in this folder has the rules. */

export type Step = { readonly line: number; readonly code: string } & (
  | { readonly kind: 'shell' | 'server' | 'program'; readonly output: string }
  | { readonly kind: 'save'; readonly file: string }
  | { readonly kind: 'skip'; readonly reason: string }
)

export type RunStep = Exclude<Step, { kind: 'skip' }>

interface Block {
  readonly line: number
  readonly language: string
  readonly code: string
  /** the paragraph before the block; empty if it follows another block */
  readonly lead: string
}

const FENCED = /^( *)```([^\n]*)\n(.*?)^\1```$/gms
const SCRIPT = /^([cm]?[jt]sx?|javascript|typescript)$/
const SERVER = /^(?:npm ci && npm start|(?:npx --no-install )?highwater start)\b(?!.*--help)/m

function blocksOf(page: string): Block[] {
  let end = 0
  return Array.from(page.matchAll(FENCED), (match) => {
    const [whole, indent = '', language = '', code = ''] = match
    const lead = page.slice(end, match.index).trim().split('\n\n').at(-1) ?? ''
    end = match.index + whole.length
    return {
      line: page.slice(0, match.index).split('\n').length,
      language,
      code: code.replaceAll(new RegExp(`^${indent}`, 'gm'), ''),
      lead,
    }
  })
}

/** Throws for a block without a language, which would otherwise go unchecked without a reason. */
export function stepsOf(page: string): Step[] {
  const blocks = blocksOf(page)
  return blocks.flatMap(({ line, language, code, lead }, index): Step[] => {
    const reason = /<!-- not run: (.+) -->$/.exec(lead)?.[1]
    if (reason !== undefined) return [{ kind: 'skip', line, code, reason }]
    const file = /\b[Ss]ave this as\s`([^`]+)`/.exec(lead)?.[1]
    if (file !== undefined) return [{ kind: 'save', line, code, file }]
    if (language === '')
      throw new Error(`Cannot check the block in line ${line}: name its language`)

    const next = blocks[index + 1]
    const output = next?.language === 'text' && next.lead === '' ? next.code : ''
    if (language === 'sh') {
      return [{ kind: SERVER.test(code) ? 'server' : 'shell', line, code, output }]
    }
    if (language !== 'js') return []
    return [{ kind: 'program', line, code: inContext(code, blocks.slice(0, index)), output }]
  })
}

/**
 * Every block of JavaScript or TypeScript as a program, whether it is run or not. Blocks that only
 * declare types may name each other's, so together they make one.
 */
export function examplesOf(page: string): Pick<Block, 'line' | 'code'>[] {
  const blocks = blocksOf(page).filter(({ language }) => SCRIPT.test(language))
  const types = blocks.filter(({ code }) => /^(interface|type) /.test(code))
  const programs = blocks.flatMap((block, index) =>
    types.includes(block)
      ? []
      : [{ ...block, code: inContext(block.code, blocks.slice(0, index)) }],
  )
  const code = types.map((block) => block.code).join('')
  return [...programs, ...types.slice(0, 1).map(({ line }) => ({ line, code }))]
}

/** Code that imports nothing continues the last of the earlier blocks that is marked as a context. */
function inContext(code: string, earlier: readonly Block[]): string {
  if (/^import |\brequire\(/m.test(code)) return code
  return (earlier.findLast(({ lead }) => lead.endsWith('<!-- context -->'))?.code ?? '') + code
}

/** Whether `printed` contains `shown`. `…` matches anything, and the width of a gap does not count. */
export function appearsIn(printed: string, shown: string): boolean {
  const squeeze = (text: string): string => text.replaceAll(/\s+/g, ' ').trim()
  const whole = squeeze(printed)
  let position = 0
  return shown.split('…').every((piece) => {
    const found = whole.indexOf(squeeze(piece), position)
    position = found + squeeze(piece).length
    return found >= 0
  })
}
