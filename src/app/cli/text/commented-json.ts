/**
 * Handles JSON with comments. Avro's Java parser accepts comments, so handwritten schemas often
 * have them.
 */

const STRING = String.raw`"(?:[^"\\\r\n]|\\.)*"`
const COMMENT = new RegExp(String.raw`(${STRING})|//[^\r\n]*|/\*[^]*?\*/`, 'g')
/** Commenting out the last item of a list leaves one. */
const LAST_COMMA = new RegExp(String.raw`(${STRING})|,(?=\s*[\]}])`, 'g')

/** Blanks out comments and commas before a closing bracket. All else keeps its line and column, for errors. */
export function plainJson(text: string): string {
  const blank = (all: string, string?: string): string => string ?? all.replaceAll(/[^\r\n]/g, ' ')
  return text.replaceAll(COMMENT, blank).replaceAll(LAST_COMMA, blank)
}
