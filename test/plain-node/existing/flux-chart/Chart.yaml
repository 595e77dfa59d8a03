apiVersion: v2
name: ordered
description: A pod that starts only if its init containers run in order and can log in
version: 1.0.0
