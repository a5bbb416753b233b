import { classic } from './classic/kind.ts'
import { consumer } from './consumer/kind.ts'
import { foreign } from './foreign/kind.ts'
import { share } from './share/kind.ts'

/**
 * The kinds of group. Only this file imports their folders. If two kinds know a group id, the later
 * one decides.
 */
export const groupKinds = [classic, consumer, share, foreign] as const
