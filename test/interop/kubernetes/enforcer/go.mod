module enforcer

go 1.27

require (
	github.com/cloudnativelabs/kube-router/v2 v2.1.0
	// With the operator's versions of the Kubernetes libraries, those are compiled only once.
	github.com/kubeflow/training-operator v1.9.3
)

replace github.com/google/gnostic-models => github.com/google/gnostic-models v0.6.8
