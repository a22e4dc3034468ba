apiVersion: v2
name: lockkeeper
description: A distributed lock service in one binary
type: application
version: 0.13.0
appVersion: v0.13.0
