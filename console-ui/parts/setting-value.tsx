/** A setting's value as people write it, such as `7d` or `1GiB`, with Kafka's exact figure beside it. */
import { lacksUnit, plainSetting, readableSetting, unitOfSetting } from '../state/contract.ts'
import { Input } from './controls.tsx'

/** The form that is easiest to read and can be typed in again. */
export function written(key: string, value: string): string {
  const unit = key.endsWith('.ms') ? 'ms' : 'B'
  return readableSetting(key, value) ?? (lacksUnit(key, value) ? value + unit : value)
}

/** The value in Kafka's form. Text that cannot be converted stays as it is. */
export function exact(key: string, text: string): string {
  try {
    return plainSetting(key, text)
  } catch (error) {
    if (error instanceof RangeError) return text
    throw error
  }
}

export function SettingValue({ name, value }: { name: string; value: string | null }) {
  const readable = readableSetting(name, value)
  return readable === null ? (
    <>{value ?? '–'}</>
  ) : (
    <>
      {readable} <span class="soft">({value})</span>
    </>
  )
}

/** Says what the typed text means, or which units it takes. */
export function SettingInput({ name, ...input }: { name: string } & Parameters<typeof Input>[0]) {
  const unit = unitOfSetting(name)
  const figure = exact(name, input.value)
  const isFigure = /^\d+$/.test(figure) && !lacksUnit(name, input.value)
  const example = unit === 'bytes' ? '100MB or 1GiB' : '30m or 7d'
  return (
    <div class="with-unit">
      <Input {...input} />
      {unit && <span class="soft">{isFigure ? `= ${figure} ${unit}` : `such as ${example}`}</span>}
    </div>
  )
}
