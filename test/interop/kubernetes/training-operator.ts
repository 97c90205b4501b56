// Kubeflow's training operator, built from its Go module and installed with the manifests in that module.
import { goModule, goProgram } from '../../setup/go.ts'
import type { Kubernetes } from './kubernetes.ts'

const module = 'github.com/kubeflow/training-operator@v1.9.3'
const deployment = '-n kubeflow deployment/training-operator'

export class TrainingOperator {
  readonly #kubernetes: Kubernetes
  readonly #program = goProgram(module, 'cmd/training-operator.v1')
  readonly #manifests = `${goModule(module)}/manifests`

  constructor(kubernetes: Kubernetes) {
    this.#kubernetes = kubernetes
  }

  /** Installs only the definitions of PyTorchJob and TFJob, as an incomplete removal leaves them. */
  async installDefinitions(): Promise<void> {
    await this.#kubernetes.sh(`
      for kind in pytorchjobs tfjobs; do kubectl apply --server-side -f ${this.#manifests}/base/crds/kubeflow.org_$kind.yaml; done
      until kubectl get pytorchjobs,tfjobs; do sleep 1; done`)
  }

  /** No registry is reachable, so the image is put together here. Without kube-proxy, the API server needs its real address. */
  async install(): Promise<void> {
    await this.#kubernetes.sh(`
      mkdir -p operator; cd operator
      cp ${this.#program} manager; tar --create --file layer.tar manager
      echo '{"os": "linux", "architecture": "'$(dpkg --print-architecture)'", "config": {},
        "rootfs": {"type": "layers", "diff_ids": ["sha256:'$(sha256sum layer.tar | cut -c-64)'"]}}' >config.json
      echo '[{"Config": "config.json", "RepoTags": ["operator:1"], "Layers": ["layer.tar"]}]' >manifest.json
      tar --create manifest.json config.json layer.tar | ctr --namespace k8s.io images import -
      kubectl apply --server-side --force-conflicts -k ${this.#manifests}/overlays/standalone
      kubectl scale ${deployment} --replicas 0
      # The operator must also start on a cordoned node.
      kubectl patch ${deployment} --patch '{"spec": {"template": {"spec": {"tolerations": [{"operator": "Exists"}]}}}}'
      kubectl set image ${deployment} training-operator=operator:1
      kubectl set env ${deployment} KUBERNETES_SERVICE_HOST=10.99.0.1 KUBERNETES_SERVICE_PORT=6443`)
    await this.start()
  }

  async start(): Promise<void> {
    await this.#kubernetes.sh(`kubectl scale ${deployment} --replicas 1
      kubectl wait ${deployment} --for 'jsonpath={.status.readyReplicas}=1' --timeout 5m`)
  }

  async stop(): Promise<void> {
    await this.#kubernetes.sh(
      `kubectl scale ${deployment} --replicas 0; kubectl -n kubeflow delete pods --all`,
    )
  }

  async uninstall(): Promise<void> {
    await this.#kubernetes.sh(`kubectl delete --ignore-not-found -k ${this.#manifests}/overlays/standalone`)
  }
}
