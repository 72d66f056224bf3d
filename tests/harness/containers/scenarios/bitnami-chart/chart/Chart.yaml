# The templates are plain YAML, so that a test can also pass them to `kubectl apply`.
apiVersion: v2
name: kafka
version: 1.0.0
