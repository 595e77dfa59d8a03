# The programs that the workflows take from conda-forge.
name: tools
channels: [conda-forge]
dependencies:
  - cosign=3.0.4
  - go-nocgo=1.27
  - kubernetes-client=1.34.3
  - kubernetes-helm=4.3.3
  - nodejs=26
  - python=3.15
  - syft=1.44.0
