/**
 * Helpers for the metadata of schema versions: merges it with the configuration's defaults and
 * overrides, and compares it. Pure.
 */
import { hashOf, propertyOf, VERSION_PROPERTY } from '../store/metadata.ts'
import type { Metadata } from '../store/metadata.ts'
import type { Config, Version } from '../store/records.ts'

/** Field names, separated by commas, which `validateFields` keeps free. */
const RESERVED = 'confluent:reserved'

/** Between the configuration's defaults and its overrides. */
export function mergedMetadata(config: Config, own: Metadata | null): Metadata | null {
  const layers = [config.defaultMetadata, own, config.overrideMetadata].flatMap((it) => it ?? [])
  if (layers.length === 0) return null
  const tags = Object.fromEntries(layers.flatMap((it) => Object.entries(it.tags ?? {})))
  const properties = Object.fromEntries(layers.flatMap((it) => Object.entries(it.properties ?? {})))
  const sensitive = [...new Set(layers.flatMap((it) => it.sensitive ?? []))]
  return {
    ...(Object.keys(tags).length > 0 && { tags }),
    ...(Object.keys(properties).length > 0 && { properties }),
    ...(sensitive.length > 0 && { sensitive }),
  }
}

export function hasVersionProperty(metadata: Metadata | null): boolean {
  return propertyOf(metadata, VERSION_PROPERTY) !== undefined
}

export function withVersionProperty(metadata: Metadata | null, version: number): Metadata {
  const properties = { ...metadata?.properties, [VERSION_PROPERTY]: String(version) }
  return { ...metadata, properties }
}

/** The test for versions with this metadata. A request that names no version finds any. */
export function hasMetadata(wanted: Metadata | null): (version: Version) => boolean {
  const [hash, number] = [hashOf(wanted), propertyOf(wanted, VERSION_PROPERTY)]
  return ({ schema, version }) =>
    schema.metadataHash === hash && (number === undefined || number === String(version))
}

export function reservedFields(metadata: Metadata | null): string[] {
  const names = propertyOf(metadata, RESERVED)?.split(',') ?? []
  return names.map((name) => name.trim()).filter((name) => name !== '')
}
