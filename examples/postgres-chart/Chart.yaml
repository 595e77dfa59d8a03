apiVersion: v2
name: postgres
version: 0.1.0
description: PostgreSQL on CloudNativePG, with minted passwords. See docs/mint-service/declaring-accounts.md.
