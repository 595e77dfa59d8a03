/**
 * The additional Kubernetes calls of `mintonce convert` (`cli/conversion/`), which moves a platform's releases
 * from plaintext passwords to account Secrets. `node-exec.ts` implements `ExecInPod`.
 */
import type { JsonPatchOperation } from '../../src/core/json.ts'
import type { Result } from '../../src/core/result.ts'
import type { KubeOptions } from '../../src/k8s/adapter.ts'
import { createKubeCall, JSON_PATCH, measured } from '../../src/k8s/call.ts'
import type { KubeCallOptions, KubeListOptions } from '../../src/k8s/kube.ts'
import { listAll } from '../../src/k8s/list-all.ts'
import type { HelmRelease, ObjectMeta } from '../../src/k8s/objects.ts'
import { CONFIG_MAP, guard, RELEASE_KIND, resource, toWriteCall, withSpec } from '../../src/k8s/resource.ts'

/**
 * A `v1` ConfigMap. Its `data` is limited to 1 MiB in total (`k8s.io/kubernetes/pkg/apis/core/validation`,
 * ValidateConfigMap).
 */
interface ConfigMap {
  readonly apiVersion: 'v1'
  readonly kind: 'ConfigMap'
  readonly metadata: ObjectMeta
  readonly data?: Readonly<Record<string, string>>
}

export interface StoredConfigMap extends ConfigMap {
  readonly metadata: ObjectMeta & { readonly uid: string; readonly resourceVersion: string }
}

/** An `rbac.authorization.k8s.io/v1` Role. The rules are not validated. */
interface Role {
  readonly metadata: ObjectMeta
  readonly rules?: unknown
}

/** A `v1` Pod, of which only the metadata is used. */
export interface Pod {
  readonly metadata: ObjectMeta
}

/** The calls that a conversion needs in addition to `Kube`. The mint service has no permissions for them. */
export interface ConversionKube {
  /** Returns the whole ConfigMap, so that it can be written back, or undefined if it does not exist. */
  readonly getConfigMap: (
    namespace: string,
    name: string,
    options: KubeCallOptions,
  ) => Promise<Result<StoredConfigMap | undefined>>
  readonly createConfigMap: (
    configMap: ConfigMap,
    options: KubeCallOptions,
  ) => Promise<Result<StoredConfigMap>>
  /** A PUT guarded by the object's own uid and resourceVersion. */
  readonly updateConfigMap: (
    configMap: StoredConfigMap,
    options: KubeCallOptions,
  ) => Promise<Result<StoredConfigMap>>
  /** Patches exactly the version that was read. Any other version, or a missing path, fails with `kube_conflict`. */
  readonly patchHelmRelease: (
    release: HelmRelease,
    operations: readonly JsonPatchOperation[],
  ) => Promise<Result<HelmRelease>>
  readonly listRoles: (namespace: string) => Promise<Result<readonly Role[]>>
  readonly listPods: (namespace: string, labelSelector: string) => Promise<Result<readonly Pod[]>>
}

/** A container and a command for `pods/exec`. The command shows in process lists, so it must not contain a secret. */
export interface ExecTarget {
  readonly namespace: string
  readonly pod: string
  readonly container: string
  readonly command: readonly string[]
}

export interface ExecAnswer {
  readonly stdout: string
  readonly stderr: string
  readonly exitCode: number
}

/**
 * Runs a command in a container. Some API servers cannot close its input, so the command must know where the input ends. A
 * non-zero exit code is a result. Fails with a `kube_*` reason if the command did not start, printed too much, or was cut
 * off; it may then still be running.
 */
export type ExecInPod = (target: ExecTarget, stdin: string) => Promise<Result<ExecAnswer>>

type ConversionKubeOptions = Omit<KubeOptions, 'log' | 'reportingInstance'>

/** The calls that only a conversion makes. The mint service does not import them. */
export function createConversionKube({ send, timeoutMs, ...deps }: ConversionKubeOptions): ConversionKube {
  const call = measured(createKubeCall(send, timeoutMs), deps)
  const configMaps = resource<StoredConfigMap>(call, CONFIG_MAP)
  const releases = resource(call, RELEASE_KIND, withSpec<HelmRelease>)
  const list = <T>(apiVersion: string, kind: string, namespace: string, options: KubeListOptions = {}) =>
    listAll<T, T>(
      (page) => resource<T>(call, { apiVersion, kind }).list(namespace, page),
      options,
      (item) => item,
    )
  return {
    getConfigMap: configMaps.get,
    createConfigMap: configMaps.create,
    updateConfigMap: configMaps.update,
    patchHelmRelease: async (
      { metadata: { namespace = '', name, uid, resourceVersion = '' } },
      operations,
    ) => {
      guard({ uid, resourceVersion })
      const path = releases.path(namespace, name)
      // kube-apiserver applies a patch to the latest version, so these tests serve as its preconditions.
      const body = [
        { op: 'test', path: '/metadata/uid', value: uid },
        { op: 'test', path: '/metadata/resourceVersion', value: resourceVersion },
        ...operations,
      ]
      return releases.request('patch', {
        method: 'PATCH',
        path,
        body,
        contentType: JSON_PATCH,
        ...toWriteCall({}),
      })
    },
    listRoles: (namespace) => list('rbac.authorization.k8s.io/v1', 'Role', namespace),
    listPods: (namespace, labelSelector) => list('v1', 'Pod', namespace, { labelSelector }),
  }
}
