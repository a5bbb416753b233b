/** Splits a function's source for the guards that read it, so that no comment or string misleads them. */

/** Stands for a string, a regular expression, or a part of a template. */
const LITERAL = '"'

const TOKEN =
  /(\s+|\/\/.*|\/\*[^]*?\*\/)|(['"])(?:\\[^]|(?!\2)[^\\])*\2|[\p{ID_Continue}$#]+|=>|\.\.\.|\?\?|\?\.|[^]/uy
const REGEXP_REST = /(?:\\.|\[(?:\\.|[^\\\]\n])*\]|[^\\/[\n])+\/\w*/y
const TEMPLATE_REST = /(?:\\[^]|[^\\])*?(?:`|\$\{)/y
const WORD = /^[\p{ID_Continue}$#]/u
/** The keywords that an expression follows. */
const PREFIX = /^(await|case|delete|do|else|in|instanceof|new|of|return|throw|typeof|void|yield)$/

export function isWord(token = ''): boolean {
  return WORD.test(token)
}

/** True if an expression can end with this token. */
export function endsValue(token = ''): boolean {
  return isWord(token) ? !PREFIX.test(token) : [')', ']', '}', LITERAL].includes(token)
}

/**
 * A substitution of a template is in square brackets, and `?.` is a dot. A line that begins with a
 * word gets a `;` before it if the last one could end.
 */
export function tokensOf(source: string): string[] {
  const tokens: string[] = []
  /** For each open brace: true if it has begun a substitution. */
  const braces: boolean[] = []
  let position = 0
  const take = (pattern: RegExp): RegExpExecArray | null => {
    pattern.lastIndex = position
    const match = pattern.exec(source)
    position += match?.[0].length ?? 0
    return match
  }
  let isNewLine = false
  for (let match = take(TOKEN); match !== null; match = take(TOKEN)) {
    const [text, blank, quote] = match
    const last = tokens.at(-1)
    if (isNewLine && isWord(text) && (endsValue(last) || last === 'return')) tokens.push(';')
    isNewLine = blank !== undefined && (isNewLine || blank.includes('\n'))
    if (blank !== undefined) continue
    if (text === '{') braces.push(false)
    if (text === '`' || (text === '}' && braces.pop() === true)) {
      tokens.push(text === '`' ? LITERAL : ']')
      if (take(TEMPLATE_REST)?.[0].endsWith('{') !== true) continue
      braces.push(true)
      tokens.push('[')
    } else if (quote !== undefined || (text === '/' && !endsValue(last) && take(REGEXP_REST)))
      tokens.push(LITERAL)
    else tokens.push(text === '?.' ? '.' : text)
  }
  return tokens
}
