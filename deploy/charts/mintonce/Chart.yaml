apiVersion: v2
name: mintonce
description: Mints passwords for applications on Kubernetes, shows each one once, and stores only a verifier.
type: application
version: 0.13.0
appVersion: "0.13.0"
kubeVersion: ">=1.31.0-0"
keywords: [credentials, passwords, rotation, postgresql, mysql, mariadb]
