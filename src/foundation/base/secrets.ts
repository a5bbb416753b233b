/** Removes secrets from a setting's value before an error message quotes it. */

const HIDDEN = '[hidden]'

/** Where a secret can stand in a value that is not declared as one, and what is left of the match. */
const PLACES: ReadonlyArray<readonly [RegExp, string]> = [
  // A key in PEM.
  [/(-----BEGIN )[^]*/, `$1${HIDDEN}`],
  // Another setting, which a stray backslash or a lost line end has joined to this one.
  [
    /((?:password|passphrase|secret|jaas\.config|(?:keystore|access|encryption)\.key|session\.token)\s*=)[^]*/i,
    `$1${HIDDEN}`,
  ],
  // The user and password of an address. A password can hold any character.
  [/(:\/\/)[^]*@/, `$1${HIDDEN}@`],
  [/^(?![^]*:\/\/)(?!\d+@)[^:]*:[^]*@/, `${HIDDEN}@`],
  // The query of a URL.
  [/(:\/\/[^?]*\?)[^]+/, `$1${HIDDEN}`],
]

/** A setting's value as an error message may repeat it. */
export function withoutSecrets(value: string): string {
  return PLACES.reduce((text, [place, left]) => text.replace(place, left), value)
}
