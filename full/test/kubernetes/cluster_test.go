package kubernetes

import (
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/go-logr/logr"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"dongne/full/deploy/operator/api/v1alpha1"
	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testserver/etcd"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/internal/testutil/testwait"
)

const (
	namespace    = "dongne"
	stateDir     = "/run/cluster" // in a tmpfs that only this test sees
	pollInterval = 200 * time.Millisecond
)

// A cluster is a Kubernetes control plane with one node.
type cluster struct {
	*testing.T
	api     client.Client
	cache   client.Reader // may lag behind api
	kubelet *kubelet
}

func startCluster(t *testing.T) *cluster {
	for _, program := range []string{"kube-apiserver", "kubectl", "etcd", "ip", "nft"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Fatalf("%v; CONTRIBUTING.md says how to install it", err)
		}
	}
	shell(t, "mount -t tmpfs -o mode=755 tmpfs /run; mkdir "+stateDir)
	t.Setenv("KUBECONFIG", stateDir+"/kubeconfig")
	t.Setenv("KUBECACHEDIR", stateDir+"/kubectl")
	setUpNodeNetwork(t)

	c := &cluster{T: t}
	c.startAPIServer()
	c.connect()
	c.startKubelet()
	c.serveDNS()
	c.launch("kube-controller-manager", "--kubeconfig="+os.Getenv("KUBECONFIG"),
		"--secure-port=0", "--leader-elect=false", "--root-ca-file="+stateDir+"/apiserver.crt",
		"--controllers=statefulset,deployment,replicaset,endpointslice,garbagecollector,disruption,"+
			"serviceaccount,root-ca-cert-publisher")
	// The connection tracking flags are 0, which keeps kube-proxy from changing those settings on
	// the machine.
	c.launch("kube-proxy", "--kubeconfig="+os.Getenv("KUBECONFIG"), "--proxy-mode=nftables",
		"--hostname-override="+nodeName, "--oom-score-adj=0", "--conntrack-max-per-core=0",
		"--conntrack-tcp-timeout-established=0", "--conntrack-tcp-timeout-close-wait=0")
	t.Cleanup(func() {
		if t.Failed() {
			state, _ := c.tryKubectl("get", "pods,statefulsets,deployments,services,events")
			t.Log(state)
		}
	})
	return c
}

// startAPIServer starts the API server on its own etcd, and writes the administrator's kubeconfig.
func (c *cluster) startAPIServer() {
	t := c.T
	store, err := etcd.Start(t.Context(), etcd.Config{Dir: stateDir})
	testcheck.NoError(t, err)
	t.Cleanup(func() { store.Close() })
	token := rand.Text()
	shell(t, fmt.Sprintf(`cd %s
		openssl ecparam -name prime256v1 -genkey -noout -out accounts.key
		echo %s,admin,1,system:masters > tokens.csv
		kubectl config set-cluster test --server=https://%s:6443 --certificate-authority=apiserver.crt
		kubectl config set-credentials admin --token=%[2]s
		kubectl config set-context test --cluster=test --user=admin
		kubectl config use-context test`, stateDir, token, nodeIP))
	server := &servetest.Process{Binary: "kube-apiserver", Dir: stateDir, Args: []string{
		"--etcd-servers=http://" + store.Endpoints()[0],
		"--bind-address=" + nodeIP, "--advertise-address=" + nodeIP, "--cert-dir=.",
		"--service-cluster-ip-range=" + serviceRange,
		"--service-account-issuer=https://kubernetes.default.svc",
		"--service-account-key-file=accounts.key", "--service-account-signing-key-file=accounts.key",
		"--token-auth-file=tokens.csv", "--authorization-mode=RBAC",
		// With Debian's etcd 3.4, some requests wait for the watch cache until they time out.
		"--watch-cache=false",
	}}
	server.Launch(t)
	server.AwaitLine(t, "Serving securely")
	c.await("the API server is ready", func() bool {
		return exec.Command("kubectl", "get", "--raw=/readyz").Run() == nil
	})
}

func (c *cluster) connect() {
	log.SetLogger(logr.Discard())
	config, err := clientcmd.BuildConfigFromFlags("", os.Getenv("KUBECONFIG"))
	testcheck.NoError(c, err)
	config.QPS = -1 // no client-side rate limit
	scheme := runtime.NewScheme()
	testcheck.NoError(c, clientgoscheme.AddToScheme(scheme))
	testcheck.NoError(c, v1alpha1.AddToScheme(scheme))
	c.api, err = client.New(config, client.Options{Scheme: scheme})
	testcheck.NoError(c, err)
	informers, err := cache.New(config, cache.Options{Scheme: scheme})
	testcheck.NoError(c, err)
	go informers.Start(c.Context())
	informers.WaitForCacheSync(c.Context())
	c.cache = informers
}

func (c *cluster) launch(program string, args ...string) {
	(&servetest.Process{Binary: program, Args: args}).Launch(c)
}

// run runs a subtest on the same cluster. If the subtest fails, run stops the parent test too.
func (c *cluster) run(name string, test func(c *cluster)) {
	passed := c.Run(name, func(t *testing.T) {
		sub := *c
		sub.T = t
		test(&sub)
	})
	if !passed {
		c.FailNow()
	}
}

// await is testwait.Eventually with a longer interval, because conditions here are expensive.
func (c *cluster) await(description string, condition func() bool) {
	c.Helper()
	testwait.Eventually(c, description, func() bool {
		if condition() {
			return true
		}
		time.Sleep(pollInterval)
		return false
	})
}

// kubectl runs kubectl in dongne's namespace, and returns its output. It stops the test on failure.
func (c *cluster) kubectl(args ...string) string {
	c.Helper()
	output, err := c.tryKubectl(args...)
	if err != nil {
		c.Fatalf("kubectl %s: %v\n%s", strings.Join(args, " "), err, output)
	}
	return output
}

func (c *cluster) tryKubectl(args ...string) (string, error) {
	output, err := exec.Command("kubectl", append([]string{"-n", namespace}, args...)...).CombinedOutput()
	return string(output), err
}

// get returns the current state of an object in dongne's namespace.
func get[T any, P interface {
	*T
	client.Object
}](c *cluster, name string) P {
	c.Helper()
	object := P(new(T))
	key := client.ObjectKey{Namespace: namespace, Name: name}
	testcheck.NoError(c, c.api.Get(c.Context(), key, object))
	return object
}

func (c *cluster) pods() []corev1.Pod {
	var pods corev1.PodList
	testcheck.NoError(c, c.api.List(c.Context(), &pods))
	return pods.Items
}

// apply runs kubectl apply on the given text of a kustomization.yaml. In that text, the path
// "dongne" refers to the repository. The test fails if kubectl prints a warning, for example about
// a violation of a pod security level.
func (c *cluster) apply(kustomization string, flags ...string) {
	c.Helper()
	dir, err := os.MkdirTemp(stateDir, "kustomization")
	testcheck.NoError(c, err)
	target, err := filepath.Abs(moduleDir + "/..")
	testcheck.NoError(c, err)
	testcheck.NoError(c, os.Symlink(target, dir+"/dongne"))
	testcheck.NoError(c, os.WriteFile(dir+"/kustomization.yaml", []byte(kustomization), 0o644))
	output := c.kubectl(append([]string{"apply", "-k", dir}, flags...)...)
	for line := range strings.Lines(output) {
		// One warning is expected. The docs create the namespace with kubectl create, so the
		// namespace lacks the annotation that kubectl apply looks for.
		if strings.Contains(line, "Warning") && !strings.Contains(line, "namespaces/dongne is missing") {
			c.Errorf("kubectl apply: %s", line)
		}
	}
}

// awaitRollout waits until every StatefulSet runs its current template, and the gateway can reach
// all services.
func (c *cluster) awaitRollout() {
	c.Helper()
	c.await("all StatefulSets are rolled out", func() bool {
		var sets appsv1.StatefulSetList
		testcheck.NoError(c, c.api.List(c.Context(), &sets))
		for _, set := range sets.Items {
			status := set.Status
			isObserved := status.ObservedGeneration == set.Generation
			isReady := status.ReadyReplicas == *set.Spec.Replicas
			isUpdated := status.CurrentRevision == status.UpdateRevision
			if !isObserved || !isReady || !isUpdated {
				return false
			}
		}
		return true
	})
	c.awaitProxy()
	c.await("the gateway reaches all services", func() bool {
		reply, _ := c.gateway().Try("GET", "/ready", nil)
		return reply.Status == 200
	})
}

// awaitProxy waits until kube-proxy routes to all ready endpoints of the services.
func (c *cluster) awaitProxy() {
	c.await("kube-proxy has all endpoints", func() bool {
		var slices discoveryv1.EndpointSliceList
		testcheck.NoError(c, c.api.List(c.Context(), &slices))
		rules := proxyRules()
		for _, slice := range slices.Items {
			for _, endpoint := range slice.Endpoints {
				if !hasEndpoint(rules, slice.Labels[discoveryv1.LabelServiceName], endpoint.Addresses[0]) {
					return false
				}
			}
		}
		return true
	})
}

// service returns a client for a Service's first port.
func (c *cluster) service(name string) servetest.Client {
	spec := get[corev1.Service](c, name).Spec
	return servetest.NewClient(c, fmt.Sprintf("http://%s:%d", spec.ClusterIP, spec.Ports[0].Port))
}

func (c *cluster) gateway() servetest.Client { return c.service("gateway") }

// pod returns a client for a pod's first port.
func (c *cluster) pod(name string) servetest.Client {
	pod := get[corev1.Pod](c, name)
	port := pod.Spec.Containers[0].Ports[0].ContainerPort
	return servetest.NewClient(c, fmt.Sprintf("http://%s:%d", pod.Status.PodIP, port))
}
