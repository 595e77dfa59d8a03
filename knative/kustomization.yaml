# mintonce on Knative Serving: kubectl apply -k knative/
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
# service.yaml in this folder is a link, for overlays that name that file.
resources:
  - serving
