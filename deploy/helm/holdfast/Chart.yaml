apiVersion: v2
name: holdfast
description: High availability and state storage for Apache Flink
type: application
version: 0.8.0
appVersion: "0.8.0"
kubeVersion: ">=1.25.0-0"
keywords: [flink, high-availability, checkpoints]
