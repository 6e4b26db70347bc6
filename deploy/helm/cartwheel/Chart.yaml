apiVersion: v2
name: cartwheel
description: A ring of Cartwheel nodes, as a cache, a queue or a store
type: application
version: 0.6.0
appVersion: 0.6.0
kubeVersion: ">=1.25.0-0"
