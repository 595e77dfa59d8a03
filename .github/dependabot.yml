# The Go modules in test/support/tools/go pin the versions that the tests run against, and are updated by hand.
version: 2
updates:
  - package-ecosystem: npm
    directory: /
    schedule: {interval: weekly}
    cooldown: {default-days: 7}
    groups:
      compatible:
        update-types: [minor, patch]
    # Node's major version changes together with `engines` and the Dockerfile.
    ignore:
      - {dependency-name: "@types/node", update-types: ["version-update:semver-major"]}
  - package-ecosystem: github-actions
    directory: /
    schedule: {interval: monthly}
  - package-ecosystem: gomod
    directory: /examples/go-client
    schedule: {interval: monthly}
  - package-ecosystem: pip
    directory: /examples/python-client
    schedule: {interval: monthly}
