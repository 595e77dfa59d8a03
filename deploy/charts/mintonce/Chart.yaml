# `npm run release` sets the versions, and adds manifests/ from the kustomize base.
apiVersion: v2
name: mintonce
description: Mints passwords for applications on Kubernetes, shows each one once, and stores only a verifier.
version: 0.0.0
kubeVersion: ">=1.31.0-0"
