/** Finds containers of applications that save their password, and that a rotation would therefore lock out. */

import { findTemplate } from '../../controllers/logins/consumers/consumers.ts'
import { at, type Json } from '../../core/json.ts'
import { read, SECRET_KEY, type Shaped } from '../../core/shape.ts'
import type { Override } from '../shared/charts/chart.ts'
import {
  describeOverride,
  findSavingApplication,
  isSwitchedOn,
  type SavingApplication,
} from '../shared/charts/saved-password.ts'

const NAMED = { name: String }
const CONTAINER = {
  image: String,
  env: [{ name: String, value: String, valueFrom: { secretKeyRef: SECRET_KEY } }],
  envFrom: [{ secretRef: NAMED }],
}

type Container = Shaped<typeof CONTAINER>

export interface SavingContainer {
  readonly application: SavingApplication
  readonly container: Container
}

export function readSavingContainers(kind: string, object: Json): readonly SavingContainer[] {
  const labels = read(Object, at(object, 'metadata', 'labels'))
  return read([CONTAINER], at(findTemplate(kind, object), 'spec', 'containers')).flatMap((container) => {
    const variables = container.env.map(({ name }) => name)
    const application = findSavingApplication({ image: container.image, variables, labels })
    return application ? { application, container } : []
  })
}

interface LoginSecret {
  readonly name: string
  readonly mayHave: (key: string) => boolean
}

/** False if the database password is known to come from elsewhere, so that this Login serves another purpose. */
function maySupplyPassword({ application, container }: SavingContainer, secret: LoginSecret): boolean {
  const direct = container.env.filter(({ name }) => application.variables.includes(name))
  const isFromSecret = ({ value, valueFrom }: Container['env'][number]) =>
    valueFrom.secretKeyRef.name === secret.name || value.includes('$(')
  return direct.length === 0 || direct.some(isFromSecret)
}

function hasOverride({ env, envFrom }: Container, override: Override, secret: LoginSecret): boolean {
  const variable = env.findLast(({ name }) => name === override.name)
  if (!variable)
    return envFrom.some(({ secretRef }) => secretRef.name === secret.name) && secret.mayHave(override.name)
  if ('value' in override) return isSwitchedOn(variable.value)
  return variable.valueFrom.secretKeyRef.name === secret.name || variable.value.includes('$(')
}

/** Describes the problem and its remedy, for a workload that reads the Login's Secret. */
export function describeSavedPassword(saving: SavingContainer, secret: LoginSecret): string | undefined {
  if (!maySupplyPassword(saving, secret)) return undefined
  const { title, place, overrides } = saving.application
  const missing = overrides.filter((override) => !hasOverride(saving.container, override, secret))
  if (overrides.length > 0 && missing.length === 0) return undefined
  const remedy =
    missing.length > 0
      ? `set ${missing.map((override) => describeOverride(override)).join(', and ')}`
      : 'do not rotate this Login, because the image has no setting that replaces the saved password'
  return `runs ${title}, which saves its password in ${place} and is locked out by a rotation: ${remedy} (docs/charts.md)`
}
