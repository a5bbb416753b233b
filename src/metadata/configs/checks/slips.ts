/** Recognizes a misspelled key whose default would lose records, or let somebody in. */
import { closestKey } from '../../../base/index.ts'
import { brokerConfigNames } from '../broker/broker-configs.ts'
import { isWithoutEffect } from '../without-effect.ts'

/** What may hang on a key, by the patterns of its name. */
const STAKES = {
  durability:
    /replication\.factor$|\.min\.isr$|^(min\.insync|log\.flush\.(before|interval)|unclean\.|broker\.rack|replica\.lag)/,
  retention: /retention\.|^log\.clean(up\.|er\.(enable|m..\.compaction))|^delete\.topic\./,
  security:
    /^(ssl|sasl|security|authorizer|principal|super|allow)\.|^(listener\.security|inter\.broker\.listener|connections\.max\.reauth|console\.access|http\.allowed|schema\.registry\.allow)/,
}

const STAKE_OF = new Map(
  Object.entries(STAKES).flatMap(([stake, pattern]) =>
    brokerConfigNames
      .filter((key) => pattern.test(key) && !isWithoutEffect(key))
      .map((key): [string, string] => [key, stake]),
  ),
)

/** A larger limit would match real keys, such as Connect's `offset.storage.replication.factor`. */
export const WRONG_LETTERS_MAX = 2
/** In a shorter key, two letters make another word: `ssl.keystore.pem` is not `ssl.keystore.key`. */
const LONG_KEY_LENGTH = 20

const LISTENER_KEY = /^listeners?\.names?(\.[^.]+\.(?:[\w-]+\.(?=sasl\.))?)(.+)$/

export interface Slip {
  readonly meant: string
  readonly stake: string
}

/**
 * Undefined if an unknown key is no slip for one of these keys.
 *
 * @param isShared it comes from the environment, where applications keep their topics' settings
 */
export function slipOf(key: string, isShared = false): Slip | undefined {
  const [, listener, rest = key] = LISTENER_KEY.exec(key) ?? []
  const name = rest.toLowerCase()
  const meant = misspelled(name) ?? (isShared ? undefined : withPrefix(name))
  const stake = STAKE_OF.get(meant ?? '')
  if (meant === undefined || stake === undefined) return undefined
  if (isShared && meant === 'replication.factor') return undefined
  return { meant: listener === undefined ? meant : `listener.name${listener}${meant}`, stake }
}

function misspelled(key: string): string | undefined {
  // No application has this topic key.
  if (key === 'flush.before.ack') return 'log.flush.before.ack'
  const near = closestKey(key, STAKE_OF.keys(), WRONG_LETTERS_MAX)
  if (near !== undefined && (near.length >= LONG_KEY_LENGTH || isOneSlip(key, near))) return near
  // The unit is unknown, or the last word is missing.
  if (/^log\.retention(\.[a-z]+)?$/.test(key)) return 'log.retention.ms'
  return [`${key}.ms`, `${key}.name`].find((it) => STAKE_OF.has(it))
}

/** One wrong letter, or two in the wrong order. */
function isOneSlip(key: string, meant: string): boolean {
  const letters = (text: string): string => text.split('').sort().join('')
  return closestKey(key, [meant], 1) !== undefined || letters(key) === letters(meant)
}

/** The broker key for a topic's key of retention. */
function withPrefix(key: string): string | undefined {
  return [`log.${key}`, `log.cleaner.${key}`].find((it) => STAKE_OF.get(it) === 'retention')
}
