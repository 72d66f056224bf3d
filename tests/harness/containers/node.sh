# Part of `host`: the one-node Kubernetes, and the scenario's namespace.

readonly KUBERNETES_VERSION=1.34.3

start_kubernetes() {
  if [[ $own_engine ]]; then
    [[ ${KRAFT_BRIDGE_TEST_KUBECONFIG-} && ${KRAFT_BRIDGE_TEST_LOAD_IMAGES-} ]] ||
      fail "set KRAFT_BRIDGE_TEST_KUBECONFIG and KRAFT_BRIDGE_TEST_LOAD_IMAGES, as $here/host describes"
    need kubectl kubernetes-client
    [[ ! -d $project/chart ]] || need helm helm
    (umask 077 && kubectl --kubeconfig "$KRAFT_BRIDGE_TEST_KUBECONFIG" config view --minify --flatten >"$state/admin.kubeconfig")
    return
  fi
  [[ ! ${KRAFT_BRIDGE_TEST_KUBECONFIG-} ]] || fail "also set KRAFT_BRIDGE_TEST_DOCKER_HOST, for building the images"
  local package directory
  for package in kubernetes-{server,client}=$KUBERNETES_VERSION etcd=3.4.16 coredns=$COREDNS_VERSION kubernetes-helm=4.2.0; do
    directory=$(cached "${package%=*}" "${package#*=}")
    ln -sf "$directory"/* "$state/bin/"
  done
  run "$here/host" call start_node
}

create_credentials() {
  local token
  token=$(openssl rand -hex 16)
  openssl genpkey -quiet -algorithm RSA -out key.pem
  openssl req -x509 -key key.pem -out cert.pem -subj /CN=test -addext "subjectAltName=IP:$NODE_IP,IP:10.96.0.1"
  echo "$token,admin,admin,system:masters" >tokens.csv
  kubectl config set-cluster test --server "https://$NODE_IP:6443" --certificate-authority cert.pem --embed-certs
  kubectl config set-credentials admin --token "$token"
  kubectl config set-context test --cluster test --user admin
  kubectl config use-context test
} >/dev/null

configure_node() {
  cat >containerd.toml <<E
version = 2
root = "$PWD/containerd"
state = "/run/cri"
grpc.address = "/run/cri/containerd.sock"
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "kraft-bridge-test/pause:1"
restrict_oom_score_adj = true # do not ask for a lower OOM score, which needs CAP_SYS_RESOURCE
cni = { bin_dir = "/usr/lib/cni", conf_dir = "$PWD/cni" }
E
  cat >cni/pods.conflist <<E
{"cniVersion": "0.4.0", "name": "pods", "plugins": [{"type": "bridge", "bridge": "cni0", "isDefaultGateway": true,
  "hairpinMode": true, "ipam": {"type": "host-local", "subnet": "10.88.0.0/24"}}]}
E
  cat >kubelet.yaml <<E
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
containerRuntimeEndpoint: unix:///run/cri/containerd.sock
authentication: {x509: {clientCAFile: $PWD/cert.pem}}
authorization: {mode: AlwaysAllow}
clusterDNS: [$NODE_IP]
clusterDomain: cluster.local
resolvConf: ""
failSwapOn: false
evictionHard: {memory.available: 100Mi}
imageGCHighThresholdPercent: 100 # a collected image could not be pulled again
oomScoreAdj: 0
maxOpenFiles: $(ulimit -Hn)
E
  printf 'cluster.local {\n bind %s\n kubernetes cluster.local {\n  kubeconfig %s test\n }\n}\n' $NODE_IP "$KUBECONFIG" >Corefile
}

# Creates local volumes, which bind to any claim without a storage class.
create_volumes() {
  local n
  mkdir -p volumes/{1..12}
  for n in {1..12}; do
    cat <<E
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: local-$n}
spec:
  capacity: {storage: 10Gi}
  accessModes: [ReadWriteOnce]
  local: {path: $PWD/volumes/$n}
  nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [node]}]}]}}
E
  done | kubectl create -f - >/dev/null
}

start_node() {
  cd $INNER_STATE
  mkdir cni
  create_credentials
  configure_node
  iptables -A FORWARD -i cni0 -j ACCEPT # dockerd may have set the policy to DROP
  daemon etcd --data-dir etcd
  daemon containerd --config containerd.toml
  daemon kube-apiserver --etcd-servers http://127.0.0.1:2379 --advertise-address $NODE_IP --service-cluster-ip-range 10.96.0.0/24 \
    --tls-cert-file cert.pem --tls-private-key-file key.pem --token-auth-file tokens.csv --authorization-mode RBAC --watch-cache=false \
    --kubelet-client-certificate cert.pem --kubelet-client-key key.pem \
    --service-account-key-file key.pem --service-account-signing-key-file key.pem --service-account-issuer https://kubernetes.default.svc
  await kubectl get --raw /readyz
  daemon kube-controller-manager --kubeconfig "$KUBECONFIG" --leader-elect=false --secure-port 0 \
    --root-ca-file cert.pem --service-account-private-key-file key.pem
  daemon kube-scheduler --kubeconfig "$KUBECONFIG" --leader-elect=false --secure-port 0
  daemon kubelet --kubeconfig "$KUBECONFIG" --config kubelet.yaml --root-dir "$PWD/kubelet" --node-ip $NODE_IP
  daemon kube-proxy --kubeconfig "$KUBECONFIG" --conntrack-max-per-core 0 --oom-score-adj 0
  daemon coredns -conf Corefile
  create_volumes
}

# Creates the namespace, and the kubeconfig of an account that has only the documented role in it.
create_namespace() {
  local token
  run kubectl create namespace "$test_name"
  run kubectl config set-context --current --namespace "$test_name"
  run kubectl apply -f "$here/../../../packaging/kubernetes/role.yaml"
  run kubectl create serviceaccount restricted
  run kubectl create rolebinding restricted --role kraft-bridge --serviceaccount "$test_name:restricted"
  token=$(run kubectl create token restricted --duration 3h)
  cp -p "$state"/{admin,restricted}.kubeconfig
  await run kubectl get serviceaccount default
  local account=restricted
  run kubectl config unset users
  run kubectl config set-credentials restricted --token PLACEHOLDER
  run kubectl config set-context --current --user restricted
  # The token stays off the command line.
  sed -i -f - "$state/restricted.kubeconfig" <<<"s/PLACEHOLDER/$token/"
} >/dev/null
