# Not part of the release, because all namespaces share it.
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata: {name: kraft-bridge-test}
value: 1000
preemptionPolicy: Never
