apiVersion: v2
name: tidegate
description: A cluster of Tidegate contact routers
type: application
version: 0.5.0
appVersion: "0.5.0"
