/**
 * Recognizes dangerous misspellings of keys: those where falling back to the intended key's default
 * would lose or misplace records, or allow unauthorized access.
 */
import { closestKey } from '#foundation/base'
import { brokerConfigNames } from '../broker/broker-configs.ts'
import { isWithoutEffect } from '../without-effect.ts'

/** The keys of retention that people also write as a topic's, without `log.`. */
const OF_TOPICS = /retention\.|^log\.clean(up\.|er\.(enable|m..\.compaction))|^delete\.topic\./

/** What may hang on a key, by the patterns of its name. */
const STAKES = {
  durability:
    /replication\.factor$|\.min\.isr$|^(min\.insync|log\.flush\.(before|interval)|unclean\.|broker\.rack|replica\.lag)/,
  retention: new RegExp(`${OF_TOPICS.source}|^log\\.(roll|segment)\\.|\\.expiration\\.ms$`),
  // Without its roles and voters, a node begins a cluster of its own.
  'the location of data':
    /\.dirs?$|^(process\.roles|cluster\.join|controller\.quorum\.(voters|bootstrap))/,
  'the backup': /^backup\./,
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
const WRONG_LETTERS_MAX = 2
/** In a shorter key, two letters make another word: `ssl.keystore.pem` is not `ssl.keystore.key`. */
const LONG_KEY_LENGTH = 20

/** Bounds the work for a client's request. */
const KEY_LENGTH_MAX = 255

const TIME_UNIT =
  /(\.(time|period|m?s|msecs?|millis|(milli)?seconds?|secs?|m|mins?|minutes?|h|hrs?|hours?|d|days?|weeks?|months?|years?))+$/
const SIZE_UNIT = /(\.(size|[kmgt]i?b|(kilo|mega|giga)?bytes?))+$/

const KEYS = [...STAKE_OF.keys()]
const BY_WORDS = new Map(KEYS.map((key) => [wordsOf(key), key]))
const [TIMES, SIZES] = [keysByStem(TIME_UNIT), keysByStem(SIZE_UNIT)]

/** Other names for a log directory. An application may mean its own files by them. */
const DIRECTORY =
  /^(logs?|data|metadata(\.log)?)\.(dirs?|director(y|ies)|folders?|paths?|location)$/

const LISTENER_KEY = /^listeners?\.names?(\.[^.]+\.(?:[\w-]+\.(?=sasl\.))?)(.+)$/

export interface Slip {
  readonly meant: string
  readonly stake: string
}

/**
 * Undefined if an unknown key is no slip for one of these keys.
 *
 * @param isShared it comes from a variable that an application may have set for itself
 */
export function slipOf(key: string, isShared = false): Slip | undefined {
  if (key.length > KEY_LENGTH_MAX) return undefined
  const [, listener, rest = key] = LISTENER_KEY.exec(key) ?? []
  const name = dotted(rest)
  const meant = misspelled(name) ?? (isShared ? undefined : (withPrefix(name) ?? directory(rest)))
  const stake = STAKE_OF.get(meant ?? '')
  if (meant === undefined || stake === undefined) return undefined
  if (isShared && meant === 'replication.factor') return undefined
  return { meant: listener === undefined ? meant : `listener.name${listener}${meant}`, stake }
}

/** `backup.url` for `backupUrl`, `backup-url` and `HIGHWATER_BACKUP_URL`. */
function dotted(key: string): string {
  return key
    .replace(/^(KAFKA(_CFG)?|HIGHWATER)_/, '')
    .replaceAll(/[_-]|(?<=[a-z\d])(?=[A-Z][a-z])/g, '.')
    .toLowerCase()
}

function misspelled(key: string): string | undefined {
  // No application has this topic key.
  if (key === 'flush.before.ack') return 'log.flush.before.ack'
  const spelled = key.replace(/\.directory$/, '.dir').replace(/\.directories$/, '.dirs')
  return (
    nearest(spelled, KEYS) ??
    BY_WORDS.get(wordsOf(key)) ??
    BY_WORDS.get(wordsOf(`${key}.name`)) ??
    withOtherUnit(key) ??
    (/^log\.retention\.[a-z]+$/.test(key) ? 'log.retention.ms' : undefined)
  )
}

function wordsOf(key: string): string {
  return key.split('.').sort().join()
}

function nearest(key: string, known: readonly string[]): string | undefined {
  const near = closestKey(key, known, WRONG_LETTERS_MAX)
  // No other program has a key that is this close to one of the backup.
  if (near === undefined || near.length >= LONG_KEY_LENGTH || near.startsWith('backup.'))
    return near
  return closestKey(key, known, 1) ?? known.find((it) => isTransposed(key, it))
}

function keysByStem(unit: RegExp): { unit: RegExp; keys: ReadonlyMap<string, string[]> } {
  const withUnit = KEYS.filter((key) => unit.test(key))
  return { unit, keys: Map.groupBy(withUnit, (key) => key.replace(unit, '')) }
}

/** The unit of time may also be missing. */
function withOtherUnit(key: string, mayBeMisspelled = true): string | undefined {
  const { unit, keys } = SIZE_UNIT.test(key) ? SIZES : TIMES
  const stem = key.replace(unit, '')
  const isExact = !mayBeMisspelled || keys.has(stem)
  return keys.get(isExact ? stem : (nearest(stem, [...keys.keys()]) ?? ''))?.[0]
}

/** Two letters are in the wrong order. */
function isTransposed(key: string, meant: string): boolean {
  const letters = (text: string): string => text.split('').sort().join('')
  return letters(key) === letters(meant) && closestKey(key, [meant], 2) !== undefined
}

/** The broker key for a topic's key of retention. */
function withPrefix(key: string): string | undefined {
  return [`log.${key}`, `log.cleaner.${key}`]
    .flatMap((it) => (STAKE_OF.has(it) ? it : (withOtherUnit(it, false) ?? [])))
    .find((it) => OF_TOPICS.test(it))
}

function directory(key: string): string | undefined {
  // Not as `dotted` spells it, because `dataDir` is a key of ZooKeeper.
  if (!DIRECTORY.test(key)) return undefined
  return key.startsWith('metadata.') ? 'metadata.log.dir' : 'log.dirs'
}
