/**
 * Character classes for the RE2 engine: tests of whether a code point is in a class such as `\d`,
 * `[:alpha:]` or `Greek`.
 */

export type CharTest = (code: number) => boolean

/** The union of some tests, or its complement. */
export class CharClass {
  readonly #tests: readonly CharTest[]
  readonly #isNegated: boolean
  // The copies of a repeated class all ask about the same character, so one answer serves them.
  #lastCode = -1
  #lastAnswer = false

  constructor(tests: readonly CharTest[], isNegated = false) {
    this.#tests = tests
    this.#isNegated = isNegated
  }

  /** Adds the tests that it may have to run to `work`. */
  has(code: number, work: { steps: number }): boolean {
    if (code !== this.#lastCode) {
      work.steps += this.#tests.length
      this.#lastCode = code
      this.#lastAnswer = this.#tests.some((test) => test(code)) !== this.#isNegated
    }
    return this.#lastAnswer
  }
}

/** `[:alpha:]` and `\d` know only ASCII. RE2's `\s` lacks the vertical tab. */
const ASCII_CLASSES = new Map(
  Object.entries({
    '[:alnum:]': /[\dA-Za-z]/,
    '[:alpha:]': /[A-Za-z]/,
    '[:ascii:]': /[^]/,
    '[:blank:]': /[\t ]/,
    '[:cntrl:]': /[^ -~]/,
    '[:digit:]': /\d/,
    '[:graph:]': /[!-~]/,
    '[:lower:]': /[a-z]/,
    '[:print:]': /[ -~]/,
    '[:punct:]': /[!-/:-@[-`{-~]/,
    '[:space:]': /\s/,
    '[:upper:]': /[A-Z]/,
    '[:word:]': /\w/,
    '[:xdigit:]': /[\dA-Fa-f]/,
    '\\d': /\d/,
    '\\s': /[\t\n\f\r ]/,
    '\\w': /\w/,
  }),
)
const ASCII_END = 128

/** Takes a name such as `[:alpha:]` or `\d`. Returns null if there is no such class. */
export function asciiClass(name: string): CharTest | null {
  const members = ASCII_CLASSES.get(name)
  if (members === undefined) return null
  return (code) => code < ASCII_END && members.test(String.fromCharCode(code))
}

/** Unicode has a few hundred names, and only these get in. */
const unicodeClasses = new Map<string, CharTest>()

/** Takes a category such as `Lu`, a script such as `Greek`, or `Any`. Null: there is no such class. */
export function unicodeClass(name: string): CharTest | null {
  const known = unicodeClasses.get(name)
  if (known !== undefined) return known
  const property = /^(?:[CLMNPSZ][a-z]?|Any)$/.test(name) ? name : `Script=${name}`
  // RE2's category "other" leaves out the code points that are not assigned.
  const source = name === 'C' ? String.raw`(?!\p{Cn})\p{C}` : `\\p{${property}}`
  let members: RegExp
  try {
    members = new RegExp(source, 'u')
  } catch (error) {
    if (error instanceof SyntaxError) return null
    throw error
  }
  const test: CharTest = (code) => members.test(String.fromCodePoint(code))
  unicodeClasses.set(name, test)
  return test
}

/**
 * Widens a test to the other cases of its members. It varies the character under test, of which
 * there are at most four cases: widening a range of 100,000 members would take milliseconds.
 */
export function ignoringCase(test: CharTest): CharTest {
  const cases = (caseTable ??= buildCaseTable())
  return (code) => cases.get(code)?.some(test) ?? test(code)
}

/** For each letter that has cases, all of them: `k`, `K` and the Kelvin sign. */
let caseTable: ReadonlyMap<number, readonly number[]> | undefined

/** No script beyond the first two planes has cases. */
const CASED_END = 0x2_00_00
/** Its capital is `I`, but only in Turkish are the two the same letter. */
const DOTLESS_I = 0x1_31

/** Unicode's simple case folding, derived from the runtime's case mappings. */
function buildCaseTable(): Map<number, number[]> {
  const table = new Map<number, number[]>()
  for (const letter of casedLetters()) {
    const code = letter.codePointAt(0) ?? 0
    if (code === DOTLESS_I) continue
    const upper = ifSingle(letter.toUpperCase()) ?? letter
    const folded = ifSingle(upper.toLowerCase())?.codePointAt(0) ?? code
    if (folded === code) continue
    const cases = table.get(folded) ?? [folded]
    cases.push(code)
    table.set(folded, cases).set(code, cases)
  }
  return table
}

function* casedLetters(): Generator<string> {
  const block = new Uint32Array(1_024)
  for (let first = 0; first < CASED_END; first += block.length) {
    for (let index = 0; index < block.length; index++) block[index] = first + index
    yield* String.fromCodePoint(...block).match(/\p{Changes_When_Casemapped}/gu) ?? []
  }
}

/** The capital of `ß` is `SS`, which simple folding ignores. */
function ifSingle(text: string): string | undefined {
  return /^.$/u.test(text) ? text : undefined
}
