/**
 * Parses a client's properties file in Java's syntax or in kcat's, whichever it was written in.
 * Pure.
 *
 * Java's tools use java.util.Properties, where a backslash starts an escape. librdkafka has no file
 * format of its own; kcat's is the usual one (`read_conf_file` in kcat.c). There a backslash is an
 * ordinary character, so Java's rules would damage passwords and Windows paths.
 */
import { parseProperties } from '#kafka/security'

/** Keys that only librdkafka knows (its CONFIGURATION.md). */
const LIBRDKAFKA_KEY =
  /^(metadata\.broker\.list|sasl\.(mechanisms|username|password|oauthbearer\.(method|extensions|client\.(id|secret)))|ssl\.(ca|key|certificate)\.location|enable\.ssl\.certificate\.verification)$/

/** Keys that only Java knows, and those for PEM text, whose line ends kcat's files cannot hold. */
const JAVA_KEY =
  /^(sasl\.jaas\.config|config\.providers|ssl\.truststore\..*|ssl\.keystore\.(type|key|certificate\.chain)|ssl\..*\.pem)$/

/** librdkafka's other names for Java's keys. */
const ALIASES: ReadonlyMap<string, string> = new Map([
  ['metadata.broker.list', 'bootstrap.servers'],
  ['sasl.mechanisms', 'sasl.mechanism'],
])

/**
 * Returns the entries under Java's names. Of two entries for one setting the later wins, as in both
 * kinds of tools. Throws an Error that quotes nothing.
 *
 * @param fileName decides if the keys do not
 */
export function parseClientFile(text: string, fileName: string): Map<string, string> {
  const kcat = kcatEntries(text)
  const keys = kcat?.map(([key]) => key) ?? []
  const isForKcat =
    !keys.some((key) => JAVA_KEY.test(key)) &&
    (keys.some((key) => LIBRDKAFKA_KEY.test(key)) || /kcat|kafkacat|rdkafka/i.test(fileName))
  const entries = kcat !== null && isForKcat ? kcat : [...parseProperties(text)]
  return new Map(entries.map(([key, value]) => [ALIASES.get(key) ?? key, value]))
}

/** Null if a line is neither `key=value` nor a comment, so that kcat would refuse the file. */
function kcatEntries(text: string): [key: string, value: string][] | null {
  const entries: [string, string][] = []
  for (const line of text.split(/[\r\n]/).map(trimBlanks)) {
    if (line === '' || line.startsWith('#')) continue
    // kcat undoes these two escapes, which Java writes when it saves a file.
    const [, key, value] = /^([\w.-]+)\s*=(.*)$/s.exec(line.replaceAll(/\\+(?=[:=])/g, '')) ?? []
    if (key === undefined || value === undefined) return null
    entries.push([key, value])
  }
  return entries
}

/** Both kinds of tools drop blanks around a value, but only those of ASCII (ConfigDef.parseType). */
export function trimBlanks(text: string): string {
  return text.replaceAll(/^[\t-\r ]+|[\t-\r ]+$/g, '')
}
