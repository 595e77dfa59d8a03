apiVersion: v2
name: notes
description: The application in test/support/node/django, from a chart that knows nothing about mintonce
version: 1.0.0
