package kubernetes

import (
	"fmt"
	"io"
	"net"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/miekg/dns"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"dongne/full/internal/testutil/testcheck"
)

// These addresses exist only in the test's network namespaces.
const (
	nodeName     = "node"
	nodeIP       = "10.244.0.1"
	podPrefix    = "10.244.1."
	serviceRange = "10.96.0.0/24"
	apiServiceIP = "10.96.0.1"
	dnsSuffix    = ".svc.cluster.local."
)

// setUpNodeNetwork gives the node its address, and lets it route between pods. It also adds a route
// for the Services' addresses. That route leads nowhere, but the kernel needs some route to open a
// connection, which kube-proxy's rules then redirect.
func setUpNodeNetwork(t *testing.T) {
	shell(t, fmt.Sprintf(`ip link set lo up
		ip link add name node type bridge
		ip address add %s/32 dev node
		ip link set node up
		ip route add %s dev node src %[1]s
		echo 1 > /proc/sys/net/ipv4/ip_forward`, nodeIP, serviceRange))
}

// podNetworkScript returns the commands that create a network namespace with a link to the node.
func podNetworkScript(name, ip string) string {
	return fmt.Sprintf(`ip netns add %[1]s
		ip link add name %[1]s type veth peer name eth0 netns %[1]s
		ip link set %[1]s up
		ip route add %[2]s dev %[1]s src %[3]s
		ip -n %[1]s link set lo up
		ip -n %[1]s link set eth0 up
		ip -n %[1]s address add %[2]s peer %[3]s dev eth0
		ip -n %[1]s route add default via %[3]s`, name, ip, nodeIP)
}

// proxyRules returns the rules with which kube-proxy implements the Services.
func proxyRules() string {
	// Fails until the table exists.
	rules, _ := exec.Command("nft", "list", "table", "ip", "kube-proxy").Output()
	return string(rules)
}

// hasEndpoint reports whether kube-proxy's rules route a Service to an address. The rules have a
// chain for each endpoint, with a name such as endpoint-HASH-dongne/chat/tcp/http__10.244.1.5/8082.
func hasEndpoint(rules, service, ip string) bool {
	pattern := fmt.Sprintf(`goto endpoint-[^/]+/%s/tcp/\w+__%s/`, service, regexp.QuoteMeta(ip))
	return regexp.MustCompile(pattern).MatchString(rules)
}

// resolvConf returns the resolv.conf of a pod with the default DNS policy.
func resolvConf(namespace string) string {
	return fmt.Sprintf("nameserver %s\noptions ndots:5\n"+
		"search %s.svc.cluster.local svc.cluster.local cluster.local\n", nodeIP, namespace)
}

// serveDNS starts a DNS server that resolves SERVICE.NAMESPACE.svc.cluster.local to the Service's
// address. It resolves no other names.
func (c *cluster) serveDNS() {
	resolve := func(w dns.ResponseWriter, query *dns.Msg) {
		reply := new(dns.Msg).SetReply(query)
		reply.Authoritative = true
		question := query.Question[0]
		name, namespace, _ := strings.Cut(strings.TrimSuffix(question.Name, dnsSuffix), ".")
		var service corev1.Service
		err := c.cache.Get(c.Context(), client.ObjectKey{Namespace: namespace, Name: name}, &service)
		if err != nil {
			reply.Rcode = dns.RcodeNameError
		} else if question.Qtype == dns.TypeA {
			header := dns.RR_Header{Name: question.Name, Rrtype: dns.TypeA, Class: dns.ClassINET}
			reply.Answer = []dns.RR{&dns.A{Hdr: header, A: net.ParseIP(service.Spec.ClusterIP)}}
		}
		w.WriteMsg(reply)
	}
	conn, err := net.ListenPacket("udp", nodeIP+":53")
	testcheck.NoError(c, err)
	c.Cleanup(func() { conn.Close() })
	go dns.ActivateAndServe(nil, conn, dns.HandlerFunc(resolve))
}

// listen returns a listener that pods reach through a Service with the given name and port.
func (c *cluster) listen(name string, port int32) net.Listener {
	listener, err := net.Listen("tcp", fmt.Sprint(nodeIP, ":", port))
	testcheck.NoError(c, err)
	c.Cleanup(func() { listener.Close() })
	meta := metav1.ObjectMeta{Namespace: namespace, Name: name}
	meta.Labels = map[string]string{discoveryv1.LabelServiceName: name}
	testcheck.NoError(c, c.api.Create(c.Context(), &corev1.Service{
		ObjectMeta: meta,
		Spec:       corev1.ServiceSpec{Ports: []corev1.ServicePort{{Name: name, Port: port}}},
	}))
	testcheck.NoError(c, c.api.Create(c.Context(), &discoveryv1.EndpointSlice{
		ObjectMeta:  meta,
		AddressType: discoveryv1.AddressTypeIPv4,
		Endpoints:   []discoveryv1.Endpoint{{Addresses: []string{nodeIP}}},
		Ports:       []discoveryv1.EndpointPort{{Name: &name, Port: &port}},
	}))
	return listener
}

// expose makes a server on the node's loopback interface available to pods as a Service.
func (c *cluster) expose(name string, port int32, addr string) {
	listener := c.listen(name, port)
	relay := func(from, to net.Conn) {
		io.Copy(to, from)
		to.Close()
	}
	go func() {
		for {
			pod, err := listener.Accept()
			if err != nil {
				return
			}
			server, err := net.Dial("tcp", addr)
			if err != nil {
				pod.Close()
				continue
			}
			go relay(pod, server)
			go relay(server, pod)
		}
	}()
}
