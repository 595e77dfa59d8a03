/** A custom resource that the API server has validated and stored. */
export interface CustomResource<Spec, Status> {
  readonly metadata: {
    readonly namespace: string
    readonly name: string
    readonly uid: string
    readonly generation: number
    readonly resourceVersion: string
    readonly annotations?: Readonly<Record<string, string>> | undefined
  }
  readonly spec: Spec
  readonly status?: Status
}
