apiVersion: v2
name: lockkeeper
description: A distributed lock service in one binary
type: application
version: 0.2.0
appVersion: latest
