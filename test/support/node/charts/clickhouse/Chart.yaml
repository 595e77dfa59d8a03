apiVersion: v2
name: clickhouse
version: 0.1.0
