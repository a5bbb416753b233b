/**
 * Escapes invisible and control characters in untrusted text, such as names and messages. U+001B
 * starts a terminal escape sequence, U+202E reverses a line, and U+200B makes two names look the
 * same. The command line, the log and the console's page escape them by this one rule. Imports
 * nothing, so a browser can load it too.
 */

const HIDDEN = /[\p{Cc}\p{Zl}\p{Zp}\p{Default_Ignorable_Code_Point}\uFFF9-\uFFFB]/gu

const RIGHT_TO_LEFT = String.raw`[\p{sc=Arabic}\p{sc=Hebrew}\p{sc=Syriac}\p{sc=Thaana}\p{sc=Nko}]`
/** A letter of a script that may need help to join, to break lines or to choose a shape. */
const SHAPED_LETTER = String.raw`[^\P{L}\p{sc=Latin}\p{sc=Greek}\p{sc=Cyrillic}]`
const EMOJI = String.raw`[\p{Extended_Pictographic}\p{Emoji_Modifier}]`
const TAG = String.raw`[\u{E0020}-\u{E007F}]`

/** The places where a hidden character is part of ordinary writing. None changes the order of letters. */
const ORDINARY = new RegExp(
  [
    // The zero-width space, non-joiner and joiner: in Thai, Persian, Hindi, or a family of emoji.
    String.raw`(?<=(?:${SHAPED_LETTER}|${EMOJI})\p{M}{0,3})[\u200B-\u200D]`,
    // One variation selector: the red heart, a form of a Chinese character, a keycap.
    String.raw`(?<=${SHAPED_LETTER}|${EMOJI})\p{Variation_Selector}|(?<=[\d#*])\uFE0F\u20E3`,
    // The flags of regions, such as Scotland's.
    String.raw`(?<=\u{1F3F4}${TAG}{0,6})${TAG}`,
    // A mark that says to which side the punctuation beside Arabic or Hebrew belongs.
    String.raw`(?<=${RIGHT_TO_LEFT}[\p{M}\p{N}\p{P} ]{0,8})[\u200E\u200F\u061C]`,
    String.raw`[\u200E\u200F\u061C][\p{N}\p{P} ]{0,8}(?=\p{L})${RIGHT_TO_LEFT}`,
  ].join('|'),
  'uy',
)

/**
 * Writes hidden characters as `\u202e`. That is JSON's escape, so JSON keeps its values.
 *
 * @param escapeAscii writes the characters below U+0020, for which each medium has its own custom
 */
export function escapeHidden(text: string, escapeAscii: (control: string) => string): string {
  return text.replaceAll(HIDDEN, (character, index: number) => {
    if (character < ' ') return escapeAscii(character)
    ORDINARY.lastIndex = index
    return ORDINARY.test(text) ? character : unicodeEscape(character)
  })
}

/** `\u001b`; two such escapes for a character beyond U+FFFF. */
export function unicodeEscape(character: string): string {
  return character.replaceAll(
    /./gs,
    (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`,
  )
}
