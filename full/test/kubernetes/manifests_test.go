package kubernetes

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testserver/etcd"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/internal/testutil/testrelease"
)

// TestBaseManifests starts with a Secret that has only the keys of the previous release. It adds
// the newer keys later.
func TestBaseManifests(t *testing.T) {
	withCluster(t, func(c *cluster) {
		c.createSecret()
		complete := get[corev1.Secret](c, "dongne")
		c.kubectl("patch", "secret", "dongne", "-p",
			`{"data":{"CLIENTS":null,"CHAT_SECRET":null,"PAY_SECRET":null,"METRICS_KEY":null}}`)
		c.apply(c.kustomization("base"))
		c.awaitRollout()
		c.checkVariables(false)
		m := c.useServices()

		c.run("the etcd overlay is valid", func(c *cluster) {
			c.apply(c.kustomization("etcd"), "--dry-run=server")
		})
		c.run("data survives a restart with the complete Secret", func(c *cluster) {
			complete.ResourceVersion = ""
			testcheck.NoError(c, c.api.Update(c.Context(), complete))
			c.kubectl("rollout", "restart", "statefulset")
			c.awaitRollout()
			m.checkData(c)
			c.checkMetrics()
			m.deleteUser(c)
		})
	})
}

func TestPostgresOverlay(t *testing.T) {
	withCluster(t, func(c *cluster) {
		c.createSecret()
		c.startPostgres()
		c.apply(c.kustomization("postgres"))
		c.awaitRollout()
		c.checkVariables(true)
		c.checkMetrics()
		c.useReplicas()
	})
}

// TestEtcd applies the manifests of the last release and then the current ones, so it fails if
// an immutable field has changed. Both sets of manifests run the current programs.
func TestEtcd(t *testing.T) {
	withCluster(t, func(c *cluster) {
		c.createSecret()
		store, err := etcd.Start(c.Context(), etcd.Config{Dir: stateDir + "/store"})
		testcheck.NoError(c, err)
		c.Cleanup(func() { store.Close() })
		c.expose("etcd", 2379, store.Endpoints()[0])

		const extract = "cd %s/.. && git archive %s:full deploy/kubernetes | tar -xC %s"
		shell(c.T, fmt.Sprintf(extract, moduleDir, testrelease.Last(c, moduleDir).Commit, stateDir))
		released := strings.Replace(c.kustomization("etcd"), "dongne/full/deploy", "../deploy", 1)
		c.apply(released)
		c.awaitRollout()
		c.apply(c.kustomization("etcd"))
		c.awaitRollout()
		c.checkVariables(false)
		m := c.useReplicas()

		c.run("with the operator", func(c *cluster) {
			shell(c.T, c.example("operate-releases.md", "OPERATOR_SECRET"))
			kustomization := c.example("operate-releases.md", "resources:")
			kustomization = strings.Replace(kustomization, "kubernetes/operator", "kubernetes/etcd", 1)
			c.apply(kustomization + "components: [dongne/full/deploy/operator/config]")
			c.awaitRollout()
			c.create(newRelease("geo", "geo", newImage)) // this overlay gives STORE to geo too
			c.wantResult("geo", "LocalData", "local files")
			c.create(unguardedRelease("pay", newImage))
			c.wantResult("pay", "Promoted", newImage)
			c.wantNoRelease(m.root, "pay", newImage)
		})
	})
}

// checkVariables verifies that each program supports all variables that its pod sets. It also
// verifies that only the services that use the database get STORE, which contains the database's
// password.
func (c *cluster) checkVariables(hasDatabase bool) {
	for _, pod := range c.pods() {
		spec := pod.Spec.Containers[0]
		program := spec.Args[0]
		help, err := c.kubelet.container(pod.Name).command(program, "-h").CombinedOutput()
		testcheck.NoError(c, err)
		hasPassword := false
		for _, variable := range spec.Env {
			if !regexp.MustCompile(`(?m)^  ` + variable.Name + ` `).Match(help) {
				c.Errorf("%s has no setting %s", program, variable.Name)
			}
			hasPassword = hasPassword || variable.Name == "STORE"
		}
		want := hasDatabase && slices.Contains([]string{"auth", "chat", "pay", "search"}, program)
		if hasPassword != want {
			c.Errorf("%s gets STORE from the Secret: %t, want %t", pod.Name, hasPassword, want)
		}
	}
}

// checkMetrics verifies that every pod serves its metrics with the Secret's key, and not without it.
func (c *cluster) checkMetrics() {
	key := string(get[corev1.Secret](c, "dongne").Data["METRICS_KEY"])
	for _, pod := range c.pods() {
		c.pod(pod.Name).Get("/metrics").Want(401)
		c.pod(pod.Name).Bearer(key).Get("/metrics").Want(200).WantText("build_info")
	}
}

// A scenario holds the users that useServices created, and the path of the direct room in which
// minji and junho talk.
type scenario struct {
	root, minji, junho user
	room               string
}

// useServices uses every service through the gateway.
func (c *cluster) useServices() scenario {
	m := scenario{root: c.logInAsRoot()}
	m.minji, m.junho = c.signUp(m.root, "minji"), c.signUp(m.root, "junho")
	root := m.root.authenticate(c.gateway())
	minji := m.minji.authenticate(c.gateway())
	junho := m.junho.authenticate(c.gateway())

	m.room = "/rooms/" + idOf(minji.Post("/chat/rooms", `{"kind":"direct","members":["@junho"]}`).Want(201))
	minji.Post("/chat"+m.room+"/messages", `{"text":"is it still there?"}`).Want(201)
	junho.Post("/chat"+m.room+"/messages", `{"text":"네"}`).Want(201)

	pay := func(caller servetest.Client, path, body string) {
		caller.Post("/pay/"+path, body, "Idempotency-Key", path).Want(201)
	}
	pay(root, "accounts", `{"id":"cash","currency":"KRW","kind":"asset"}`)
	pay(minji, "accounts", `{"user":"minji","currency":"KRW"}`)
	pay(junho, "accounts", `{"user":"junho","currency":"KRW"}`)
	pay(root, "transfers", `{"from":"cash","to_user":"@minji","amount":{"amount":9000,"currency":"KRW"}}`)
	pay(minji, "transfers",
		`{"from":"`+m.minji.wallet()+`","to_user":"@junho","amount":{"amount":7531,"currency":"KRW"}}`)

	root.Put("/search/documents/a1", `{"title":"red bicycle","region":"seocho"}`).Want(200)
	root.Get("/geo/datasets").Want(200)
	m.checkData(c)

	for _, service := range []string{"gateway", "auth", "chat", "geo", "pay", "search"} {
		c.awaitText(root, "/logs/search?q=service:"+service+"+listening", `"listening"`)
	}
	backup, err := c.kubelet.container("pay-0").command("pay", "backup", "-").Output()
	if err != nil || len(bytes.TrimSpace(backup)) == 0 {
		c.Errorf("pay backup wrote %d bytes, %v; want a backup", len(backup), err)
	}
	return m
}

// checkData verifies that the data that useServices wrote can still be read.
func (m scenario) checkData(c *cluster) {
	junho := m.junho.authenticate(c.gateway())
	junho.Get("/chat"+m.room+"/messages").Want(200).WantText("is it still there?", "네")
	junho.Get("/pay/accounts/" + m.junho.wallet()).Want(200).WantText(`"7531"`)
	c.awaitText(junho, "/search/search?q=bicycle", "red bicycle")
}

// deleteUser deletes junho, and verifies that chat and pay have the OAuth clients that they need to
// learn of the deletion.
func (m scenario) deleteUser(c *cluster) {
	root := m.root.authenticate(c.gateway())
	root.Delete("/auth/users/" + m.junho.id).Want(204)
	c.awaitText(root, "/pay/accounts/"+m.junho.wallet(), `"closed":true`)

	// The deletion has no visible effect in chat, so check instead that auth accepts chat's client
	// credentials.
	form := url.Values{"grant_type": {"client_credentials"}, "scope": {"auth:departures"}}
	for _, variable := range c.kubelet.container("chat-0").env {
		if name, value, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "CLIENT_") {
			form.Set(strings.ToLower(name), value)
		}
	}
	c.service("auth").Post("/oauth2/token", form).Want(200)
}

// awaitText waits until a successful response contains a text.
func (c *cluster) awaitText(caller servetest.Client, path, text string) {
	c.Helper()
	c.await(path+" contains "+text, func() bool {
		return strings.Contains(caller.Get(path).Want(200).Body, text)
	})
}

// useReplicas runs the checks for an overlay in which services have several replicas.
func (c *cluster) useReplicas() scenario {
	m := c.useServices()
	c.run("chat across replicas", func(c *cluster) {
		for i := range 3 {
			m.chatAcross(c, fmt.Sprint("chat-", i), fmt.Sprint("chat-", (i+1)%3))
		}
	})
	c.run("every search node has complete results", func(c *cluster) {
		for _, pod := range []string{"search-0", "search-2-0"} {
			c.pod(pod).Bearer(c.token(m.minji)).Get("/search?q=bicycle&require_complete=true").
				Want(200).WantText("red bicycle")
		}
	})
	c.run("the gateway drains like the services", func(c *cluster) {
		got := get[corev1.Pod](c, "gateway-0").Spec.Containers[0].Lifecycle.String()
		if want := get[corev1.Pod](c, "chat-0").Spec.Containers[0].Lifecycle.String(); got != want {
			c.Errorf("the gateway's lifecycle is %s, want %s", got, want)
		}
	})
	c.run("a rolling restart fails no request", func(c *cluster) {
		load := c.startLoad([]user{m.minji, m.junho})
		c.kubectl("rollout", "restart", "statefulset", "auth", "chat", "pay", "search")
		c.awaitRollout()
		load.finishWithoutFailures()
		m.checkData(c)
	})
	m.deleteUser(c)
	return m
}

// chatAcross has minji send a typing event and a message to the pod named from. Meanwhile, junho
// must receive both on a stream from the pod named to. The ticket for junho's stream is issued by
// the first pod.
func (m scenario) chatAcross(c *cluster, from, to string) {
	minji, junho := c.pod(from).Bearer(c.token(m.minji)), c.pod(from).Bearer(c.token(m.junho))
	ticket := servetest.Decode[struct{ Ticket string }](junho.Post("/stream/tickets", nil)).Ticket
	stream := c.pod(to).Stream("/stream?ticket=" + ticket)
	defer stream.Close()
	// chat sends the event "ticket" when it rejects a stream's ticket.
	if first := stream.Next(); first.Name == "ticket" {
		c.Fatalf("%s rejected a ticket from %s", to, from)
	}
	c.await("a typing event from "+from+" reaches "+to, func() bool {
		// chat sends a typing event only once and might drop it, so each attempt posts a new one.
		minji.Post(m.room+"/typing", nil).Want(204)
		for {
			select {
			case event, ok := <-stream.Events:
				if !ok || event.Name == "typing" {
					return ok
				}
			default:
				return false
			}
		}
	})
	id := idOf(minji.Post(m.room+"/messages", map[string]string{"text": "from " + from}).Want(201))
	for {
		var message struct{ ID string }
		if json.Unmarshal([]byte(stream.Next().Data), &message) == nil && message.ID == id {
			return
		}
	}
}
