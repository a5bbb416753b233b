const TOKEN = /"(?:[^"\\]|\\.)*"|\{\s*\}|\[\s*\]|[{}[\],:]|\s+/g

/** Lays JSON out as `JSON.stringify` does with two spaces. Parsing it would round numbers and move keys. */
export function indentJson(text: string): string {
  let depth = 0
  const newLine = (): string => `\n${'  '.repeat(Math.max(0, depth))}`
  return text.replaceAll(TOKEN, (token) => {
    if (token === '{' || token === '[') {
      depth += 1
      return token + newLine()
    }
    if (token === '}' || token === ']') {
      depth -= 1
      return newLine() + token
    }
    if (token === ',') return token + newLine()
    if (token === ':') return ': '
    return token.startsWith('"') ? token : token.replaceAll(/\s/g, '')
  })
}
