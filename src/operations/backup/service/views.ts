/**
 * Turns the broker's metadata into plain data for the archiver. This file runs on the broker's
 * event loop.
 */
import { present } from '#foundation/base'
import { nextTurn, sleep } from '#foundation/io'
import type { Clock } from '#foundation/io'
import { isOnlyStamped } from '#kafka/metadata'
import type { BrokerSettings, MetadataImage } from '#kafka/metadata'
import { metadataFileParts } from '../metadata-file.ts'
import { viewOf } from '../source/view.ts'
import type { ClusterView } from '../source/view.ts'

const CATCH_UP_STEP_MS = 5
const CATCH_UP_STEPS_MAX = 200

export interface FollowedMetadata {
  readonly image: MetadataImage
  readonly settings: BrokerSettings
}

export class Views {
  readonly #clock: Clock
  readonly #metadata: FollowedMetadata
  readonly #listenerName: string
  /** The last two that were shown, the newest first. */
  #shown: ReadonlyArray<{ readonly version: number; image: MetadataImage }> = []

  constructor(clock: Clock, metadata: FollowedMetadata, listenerName: string) {
    this.#clock = clock
    this.#metadata = metadata
    this.#listenerName = listenerName
  }

  /** Null if the view still has the version `known`. */
  view(known: number | null): ClusterView | null {
    const { image, settings } = this.#metadata
    let [newest] = this.#shown
    if (newest === undefined || !hasSameContent(newest.image, image)) {
      newest = { version: (newest?.version ?? 0) + 1, image }
      this.#shown = [newest, ...this.#shown.slice(0, 1)]
    }
    // The next comparison is then one of identities.
    newest.image = image
    const { version } = newest
    return version === known ? null : { version, ...viewOf(image, settings, this.#listenerName) }
  }

  catchUp(offsetLast: number): Promise<boolean> {
    return waitFor(this.#clock, () => this.#metadata.image.provenance.offsetLast >= offsetLast)
  }

  async metadataFile(version: number): Promise<Buffer> {
    const shown = this.#shown.find((one) => one.version === version)
    const parts: Buffer[] = []
    for (const part of metadataFileParts(present(shown, 'The view is a recent one').image)) {
      parts.push(part)
      await nextTurn(this.#clock)
    }
    return Buffer.concat(parts)
  }
}

/** Waits briefly until the broker's metadata shows something. False if it does not. */
export async function waitFor(clock: Clock, isShown: () => boolean): Promise<boolean> {
  for (let steps = 0; !isShown(); steps++) {
    if (steps === CATCH_UP_STEPS_MAX) return false
    await sleep(clock, CATCH_UP_STEP_MS)
  }
  return true
}

/** Images share the parts that no record has touched, so a no-op record changes none. */
function hasSameContent(a: MetadataImage, b: MetadataImage): boolean {
  const parts = Object.keys(a) as Array<keyof MetadataImage>
  const isSame = (part: keyof MetadataImage): boolean =>
    part === 'configs' ? hasSameSettings(a.configs, b.configs) : a[part] === b[part]
  return parts.every((part) => part === 'provenance' || isSame(part))
}

/** A stamp follows each change, so it must not count as one. */
function hasSameSettings(a: MetadataImage['configs'], b: MetadataImage['configs']): boolean {
  if (a === b) return true
  return [...a.resources(), ...b.resources()].every(
    ({ resource }) =>
      a.of(resource.type, resource.name) === b.of(resource.type, resource.name) ||
      isOnlyStamped(a, b, resource),
  )
}
