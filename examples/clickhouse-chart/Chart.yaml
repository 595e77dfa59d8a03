apiVersion: v2
name: clickhouse
version: 0.1.0
description: ClickHouse with minted passwords, whose verifiers arrive as Helm values. See docs/mint-service/declaring-accounts.md.
