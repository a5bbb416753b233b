import { getProperties } from 'properties-file'

/**
 * Reads the text of a properties file that may hold secrets, as java.util.Properties does. Throws
 * an Error that quotes nothing: the library's own message could show a part of a password.
 */
export function parseProperties(text: string): Map<string, string> {
  try {
    return new Map(Object.entries(getProperties(text)))
  } catch {
    throw new Error('found \\u without four hex digits; write a backslash in a value twice')
  }
}
