# The roles that every installation has. platform.yaml is left to deploy/base.
# This file ends in .yml because `mintonce dev` and `mintonce demo` load every *.yaml file in this directory.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - engines.yaml
  - users.yaml
