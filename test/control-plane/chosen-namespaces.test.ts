/** The manual's overlay for chosen namespaces, as kustomize builds it. test/plain-node runs the programs with it. */
import { expect, test } from 'vitest'
import { parse } from 'yaml'
import { buildOverlay, objectsIn } from '../support/control-plane/shipped.ts'
import type { Anything } from '../support/kube.ts'
import { codeOf } from '../support/pages/code.ts'
import { command } from '../support/processes/command.ts'
import { ROOT } from '../support/root.ts'
import { program } from '../support/tools/programs.ts'

const kubectl = await program('kubectl')

async function build(overlay: Anything): Promise<readonly Anything[]> {
  return objectsIn(await buildOverlay(overlay, { kubectl: (args) => command(kubectl, args) }))
}

const [, overlay = '', commands = ''] = codeOf('#chosen-overlay').split(/<<'EOF'$|^EOF$/m)
const confined = await build(parse(overlay.replaceAll('../../', '')))
const complete = await build({ resources: ['deploy/complete'] })

const bindingsIn = (objects: readonly Anything[]) => objects.filter(({ roleRef }) => roleRef !== undefined)

/** `NAMESPACE ROLE SUBJECT`, like the arguments of the page's `grant`. */
const describeBinding = ({ metadata, roleRef, subjects }: Anything): string =>
  `${metadata.namespace ?? 'cluster'} ${roleRef.name} ${subjects[0].name}`

/** One line for each resource: `SERVICEACCOUNT VERBS RESOURCE OBJECT`. */
function listPermissions({ roleRef, subjects, metadata: { namespace } }: Anything): readonly string[] {
  const role = confined.find(({ kind, metadata }) => kind === roleRef.kind && metadata.name === roleRef.name)
  const holders = subjects.map(({ name }: Anything) => name)
  return role.rules.flatMap(({ verbs, resources, resourceNames = [] }: Anything) => {
    const objects = resourceNames.map((name: string) => (namespace ? `${namespace}/${name}` : name))
    return resources.map((resource: string) => `${holders} ${verbs} ${resource} ${objects}`)
  })
}

test('the overlay keeps only these cluster-wide permissions', () => {
  const expected = [
    'mintonce create tokenreviews ',
    'mintonce create subjectaccessreviews ',
    'mintonce list rolebindings mintonce:accounts',
    'mintonce get configmaps kube-system/extension-apiserver-authentication',
    'mintonce get,update secrets mintonce/mintonce-ca',
    'mintonce get,patch apiservices v1alpha1.credentials.cozystack.io',
    'mintonce list applicationdefinitions ',
    'mintonce get,list credentialtemplates ',
    'mintonce-operator get namespaces ',
    'mintonce-operator get logins ',
  ]
  expect(bindingsIn(confined).flatMap(listPermissions).toSorted()).toEqual(expected.toSorted())
})

test('the steps replace each binding that the overlay leaves out, and delete the old one', () => {
  const kept = bindingsIn(confined).map(({ metadata }) => metadata.name)
  const removed = bindingsIn(complete).filter(({ metadata }) => !kept.includes(metadata.name))
  const granted = codeOf('#chosen-bindings').match(/(?<=^grant \w+ )\S+ \S+/gm)
  expect(granted?.toSorted()).toEqual(
    removed.map(({ roleRef, subjects }) => `${roleRef.name} ${subjects[0].name}`).toSorted(),
  )
  expect(commands.match(/mintonce:\S+/g)?.toSorted()).toEqual(
    removed.map(({ metadata }) => metadata.name).toSorted(),
  )
})

async function render(...flags: readonly string[]) {
  const template = 'template mintonce deploy/charts/mintonce --namespace mintonce --values -'.split(' ')
  const controllers = '--set=operator.enabled=true,logins.enabled=true'
  const stdin = codeOf('#chosen-helm-values')
  return command(await program('helm'), [...template, controllers, ...flags], { cwd: ROOT, stdin })
}

/** The bindings outside mintonce's own namespaces. */
async function renderBindings(...flags: readonly string[]): Promise<readonly string[]> {
  const { code, stdout, stderr } = await render(...flags)
  expect(code, stderr).toBe(0)
  const kept = bindingsIn(confined).map(describeBinding)
  return bindingsIn(objectsIn(stdout))
    .map(describeBinding)
    .filter((binding) => !kept.includes(binding))
    .toSorted()
}

const GRANTED = (codeOf('#chosen-bindings').match(/(?<=^grant ).*/gm) ?? []).toSorted()

test.each(['standalone', 'knative'])(
  'the Helm values result in the same bindings as the steps for kustomize, in the variant %s',
  async (variant) => expect(await renderBindings(`--set=variant=${variant}`)).toEqual(GRANTED),
)

test('rbac.namespaces binds each role once in each namespace, and starts the operator with them', async () => {
  const flag = '--set=rbac.namespaces={db,other,db}'
  const inOther = GRANTED.filter((each) => each.startsWith('db ')).map((each) => each.replace('db', 'other'))
  expect(await renderBindings(flag)).toEqual([...GRANTED, ...inOther].toSorted())
  expect((await render(flag)).stdout).toMatch(/- --namespace=db\n +- --namespace=other\n(?! +- --namespace)/)
})

test('the lists of the controllers take precedence over rbac.namespaces', async () => {
  const bindings = await renderBindings('--set=operator.namespaces={sets},logins.accountNamespaces={used}')
  expect(bindings.map((binding) => binding.replace(/ \S+$/, ''))).toEqual([
    'db mintonce:accounts',
    'db mintonce:engines',
    'sets mintonce:operator',
    'sets mintonce:people',
    'shop mintonce:logins:applications',
    'used mintonce:logins:accounts',
  ])
})

test('rbac.engines=false also omits the bindings of that role', async () => {
  expect(
    await renderBindings('--set=rbac.engines=false,operator.enabled=false,logins.enabled=false'),
  ).toEqual(['db mintonce:accounts mintonce'])
})

test.each([
  ['logins.namespaces=null', 'rbac.namespaces needs logins.namespaces'],
  ['variant=platform', 'the platform variants serve every namespace'],
  ['rbac.namespaces={Shop}', 'does not match pattern'],
])('rbac.namespaces with %s is rejected', async (value, message) => {
  expect(await render(`--set=${value}`)).toMatchObject({ code: 1, stderr: expect.stringContaining(message) })
})
