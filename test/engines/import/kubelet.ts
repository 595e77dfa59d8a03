/** What a container would get from the kubelet. It shares no code with `cli/import`, so tests can judge that code by it. */
import { type Anything, decode } from '../../support/kube.ts'
import { type Cluster, templateOf } from './cluster.ts'

type Values = Record<string, string>

function dataOf(cluster: Cluster, namespace: string, { secret, configMap }: Anything): Values {
  const object = cluster.find(secret ? 'Secret' : 'ConfigMap', namespace, secret ?? configMap)
  if (!object) throw new Error(`the pod cannot start without ${secret ?? configMap}`)
  return Object.fromEntries(
    Object.entries<string>(object.data).map(([key, value]) => [key, secret ? decode(value) : value]),
  )
}

function required(data: Values, key: string): string {
  const value = data[key]
  if (value === undefined) throw new Error(`the pod cannot start without the key ${key}`)
  return value
}

type Read = (source: { secret?: string; configMap?: string }) => Values

const expand = (text: string, variables: Values) =>
  text.replace(/\$\((\w+)\)/g, (whole, name) => variables[name] ?? whole)

function readVariables({ env = [], envFrom = [] }: Anything, read: Read): Values {
  const variables: Values = {}
  for (const { prefix = '', secretRef, configMapRef } of envFrom)
    for (const [key, value] of Object.entries(
      read({ secret: secretRef?.name, configMap: configMapRef?.name }),
    ))
      variables[prefix + key] = value
  for (const { name, value, valueFrom } of env) {
    const { secretKeyRef, configMapKeyRef } = valueFrom ?? {}
    const data = valueFrom && read({ secret: secretKeyRef?.name, configMap: configMapKeyRef?.name })
    variables[name] = data ? required(data, (secretKeyRef ?? configMapKeyRef).key) : expand(value, variables)
  }
  return variables
}

/** The files as pairs of a path in the volume and a content. A later one overrides an earlier one. */
function readVolume({ secret, configMap, projected }: Anything, read: Read): readonly [string, string][] {
  const sources = projected?.sources ?? [
    { secret: secret && { ...secret, name: secret.secretName }, configMap },
  ]
  return sources.flatMap((source: Anything) => {
    const data = read({ secret: source.secret?.name, configMap: source.configMap?.name })
    const items =
      (source.secret ?? source.configMap).items ?? Object.keys(data).map((key) => ({ key, path: key }))
    return items.map(({ key, path }: Anything) => [path, required(data, key)])
  })
}

/** `title` is NAMESPACE/KIND/NAME. The default container is the first that is not an init container. */
export function startContainer(cluster: Cluster, title: string, containerName?: string) {
  const [namespace = '', kind = '', name = ''] = title.split('/')
  const pod = templateOf(cluster.find(kind, namespace, name)).spec
  const all = [...pod.containers, ...(pod.initContainers ?? [])]
  const container = all.find((each) => each.name === containerName) ?? all[0]
  const read: Read = (source) => dataOf(cluster, namespace, source)

  const variables = readVariables(container, read)
  const files: Values = {}
  for (const { name, mountPath, subPath } of container.volumeMounts ?? []) {
    for (const [path, content] of readVolume(
      pod.volumes.find((each: Anything) => each.name === name),
      read,
    ))
      if (!subPath || subPath === path) files[subPath ? mountPath : `${mountPath}/${path}`] = content
  }
  const commandLine: string[] = [...(container.command ?? []), ...(container.args ?? [])].map((word) =>
    expand(word, variables),
  )
  return { variables, files, commandLine }
}
