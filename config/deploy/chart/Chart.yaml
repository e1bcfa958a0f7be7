apiVersion: v2
name: dragoman
description: A conferencing bridge for clients of several old protocols
type: application
version: 0.4.1
kubeVersion: ">=1.25.0-0"
