/**
 * Maps the subject of a client's certificate to a principal, by `ssl.principal.mapping.rules`
 * (KIP-371; SslPrincipalMapper in Apache Kafka).
 */
import { anchored, JAVA_PATTERN_WANTED, javaRegExp, withoutSecrets } from '#foundation/base'
import { SecurityConfigError } from '../config-error.ts'
import { subjectOf } from './subject.ts'

/** Maps a subject to a user name. Null: no rule matches. */
export type PrincipalRules = (subject: string) => string | null

const RULE = /^(?:DEFAULT|RULE:((?:\\.|[^\\/])*)\/((?:\\.|[^\\/])*)\/([LU]?))\s*(?:,[\s,]*|$)/
/** In Java's replacements: an escaped character, a group's number or name, or a stray `$`. */
const REFERENCE = /\\(.)|\$(\d+)|\$\{(\w+)\}|\$/g

/** The principal of a verified certificate (DER), such as `User:CN=a`. Null: no rule matches. */
export function principalOfCertificate(certificate: Buffer, rules: PrincipalRules): string | null {
  const name = rules(subjectOf(certificate))
  return name === null ? null : `User:${name}`
}

/** Throws {@link SecurityConfigError}. */
export function readPrincipalRules(text: string): PrincipalRules {
  const rules: PrincipalRules[] = []
  for (let rest = text.replace(/^[\s,]+/, ''); rest !== '';) {
    const match = RULE.exec(rest)
    if (match === null) throw refusal(rest, 'DEFAULT or RULE:pattern/replacement/[L or U]')
    const [whole, pattern, replacement = '', letterCase = ''] = match
    rules.push(pattern === undefined ? (name) => name : readRule(pattern, replacement, letterCase))
    rest = rest.slice(whole.length)
  }
  return (subject) => rules.reduce<string | null>((name, rule) => name ?? rule(subject), null)
}

function readRule(pattern: string, replacement: string, letterCase: string): PrincipalRules {
  const expression = javaRegExp(pattern)
  if (expression === null) throw refusal(pattern, JAVA_PATTERN_WANTED)
  const { source, flags } = expression
  const whole = anchored(expression)
  const everywhere = new RegExp(source, `${flags}g`)
  // Expand once with empty groups, so that a bad replacement fails now.
  expand(replacement, new RegExp(`|${source}`, flags).exec('') as RegExpExecArray)
  return (subject) => {
    if (!whole.test(subject)) return null
    let name = ''
    let end = 0
    for (const match of subject.matchAll(everywhere)) {
      name += subject.slice(end, match.index) + expand(replacement, match)
      end = match.index + match[0].length
    }
    name += subject.slice(end)
    if (letterCase === '') return name
    return letterCase === 'L' ? name.toLowerCase() : name.toUpperCase()
  }
}

function expand(replacement: string, match: RegExpExecArray): string {
  return replacement.replaceAll(REFERENCE, (text, ...parts: (string | undefined)[]) => {
    const [escaped, digits, name] = parts
    if (escaped !== undefined) return escaped
    if (name !== undefined && match.groups && name in match.groups) return match.groups[name] ?? ''
    if (digits === undefined) throw refusal(replacement, 'the number or name of a group after $')
    // The longest number that names a group counts. Without one, the reference stays text.
    for (let length = digits.length; length > 0; length--) {
      const group = Number(digits.slice(0, length))
      if (group < match.length) return (match[group] ?? '') + digits.slice(length)
    }
    return text
  })
}

function refusal(found: string, wanted: string): SecurityConfigError {
  return new SecurityConfigError(
    `Cannot set ssl.principal.mapping.rules: found '${withoutSecrets(found)}', wanted ${wanted}`,
  )
}
