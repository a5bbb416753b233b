export { parseRegistryUrls, registryAccess } from './access.ts'
export type { RegistryAccess, RegistryLogin } from './access.ts'
export { RegistryError, SchemaRegistry } from './registry.ts'
