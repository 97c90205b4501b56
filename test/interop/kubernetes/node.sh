#!/bin/bash
# Runs a one-node Kubernetes in the working directory. kubernetes.ts starts it in new namespaces.
# Arguments: the name of a cgroup, and a directory that every container sees.
set -eu
[ $$ = 1 ] || { echo 'This script must run in its own namespaces.' >&2; exit 1; }
cgroup=$1 shared=$2 address=10.99.0.1 pods=10.244.0.0/24
export HOME=$PWD KUBECONFIG=$PWD/admin.kubeconfig
daemon() { "$@" >>"$1.log" 2>&1 & }
await() { until "$@" >/dev/null 2>&1; do sleep 1; done; }

hostname kube-1
ip link set lo up
ip link add node type bridge
ip address add $address/24 dev node
ip link set node up
ip route add default dev node
iptables --table nat --append POSTROUTING --source $pods ! --destination $pods --jump MASQUERADE

# The programs have these paths built in.
for directory in /run /var/log /var/lib; do mount --types tmpfs none $directory; done
mount --make-rshared /
# The kubelet changes these for the whole machine, unless they seem to be right already.
for setting in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1; do
  file=$(mktemp --tmpdir=/run)
  echo "${setting#*=}" >"$file"
  mount --bind "$file" "/proc/sys/${setting%=*}"
done
for controller in /sys/fs/cgroup/*/; do mkdir -p "$controller$cgroup"; done
cp /sys/fs/cgroup/cpuset/cpuset.{cpus,mems} "/sys/fs/cgroup/cpuset/$cgroup/"
# By default, all pods together would get the CPU time of one process.
echo 8192 >"/sys/fs/cgroup/cpu/$cgroup/cpu.shares"

openssl req -x509 -newkey rsa:2048 -nodes -keyout key.pem -out cert.pem -subj /CN=kubernetes -addext "subjectAltName=DNS:kubernetes,IP:$address"
token=$(openssl rand -hex 16)
echo "$token,admin,1,system:masters" >tokens.csv
cat >"$KUBECONFIG" <<END
current-context: test
contexts: [{ name: test, context: { cluster: test, user: admin } }]
clusters: [{ name: test, cluster: { server: "https://$address:6443", tls-server-name: kubernetes, certificate-authority: $PWD/cert.pem } }]
users: [{ name: admin, user: { token: "$token" } }]
END

daemon etcd --data-dir /run/etcd
while true; do
  await test ! -e outage
  kube-apiserver --etcd-servers http://127.0.0.1:2379 --advertise-address $address --authorization-mode RBAC \
    --tls-cert-file cert.pem --tls-private-key-file key.pem --token-auth-file tokens.csv \
    --service-account-issuer https://kubernetes --service-account-key-file key.pem --service-account-signing-key-file key.pem \
    --service-cluster-ip-range 10.96.0.0/24 --enable-aggregator-routing \
    --kubelet-preferred-address-types InternalIP >>kube-apiserver.log 2>&1 &
  echo $! >kube-apiserver.pid
  wait $! || true
done &

mkdir cni
cat >cni/pods.conflist <<END
{ "cniVersion": "1.0.0", "name": "pods", "plugins": [{ "type": "bridge", "isDefaultGateway": true, "ipam": { "type": "host-local", "subnet": "$pods" } }] }
END
cat >containerd.toml <<END
version = 2
root = "$PWD/containerd"
disabled_plugins = ["io.containerd.internal.v1.opt"]
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "pause:1"
restrict_oom_score_adj = true
disable_apparmor = true
cni = { bin_dir = "/usr/lib/cni", conf_dir = "$PWD/cni" }
[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc]
runtime_type = "io.containerd.runc.v2"
base_runtime_spec = "$PWD/container.json"
END
ctr oci spec | sed "s|\"mounts\": \[|&{\"source\": \"$shared\", \"destination\": \"$shared\", \"options\": [\"bind\", \"ro\"]},|" >container.json
daemon containerd --config containerd.toml
await ctr version

# No registry is reachable, so the image with this machine's Node stands in for two others.
import_as() {
  echo "[{\"Config\": \"config.json\", \"RepoTags\": [\"$1\"], \"Layers\": [\"layer.tar\"]}]" >manifest.json
  tar --create manifest.json config.json layer.tar | ctr --namespace k8s.io images import -
}
tar --extract --file node.tar
import_as node:26-slim
sed --in-place 's|"/bin/sh"|"bash", "-c", "sleep infinity \& wait"|' config.json
import_as pause:1

cat >kubelet.yaml <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
address: $address
authentication: { anonymous: { enabled: true }, webhook: { enabled: false } }
authorization: { mode: AlwaysAllow }
cgroupRoot: /$cgroup
clusterDNS: [$address]
clusterDomain: cluster.local
evictionHard: { memory.available: 100Mi }
failSwapOn: false
imageGCHighThresholdPercent: 100
oomScoreAdj: 0
# A changed Secret reaches its pods at this interval.
syncFrequency: 10s
resolvConf: ""
volumePluginDir: $PWD/plugins
END
cat >Corefile <<END
. {
  bind $address
  kubernetes cluster.local in-addr.arpa {
    kubeconfig $KUBECONFIG test
  }
}
END
await kubectl get --raw /readyz
single=(--kubeconfig "$KUBECONFIG" --leader-elect=false --secure-port 0)
daemon kube-controller-manager "${single[@]}" --service-account-private-key-file key.pem --root-ca-file cert.pem --flex-volume-plugin-dir plugins
daemon kube-scheduler "${single[@]}"
daemon kubelet --kubeconfig "$KUBECONFIG" --config kubelet.yaml --root-dir "$PWD/kubelet" --node-ip $address
daemon coredns
await kubectl wait node/kube-1 --for condition=Ready
touch ready
wait
