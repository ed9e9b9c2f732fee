package kubernetes

import (
	"strings"
	"testing"

	policyv1 "k8s.io/api/policy/v1"
	kstatus "sigs.k8s.io/cli-utils/pkg/kstatus/status"

	"dongne/full/deploy/operator/api/v1alpha1"
)

const sample = moduleDir + "/deploy/operator/config/samples/release.yaml"

// TestOperator runs the operator as it is shipped, with its own service account.
func TestOperator(t *testing.T) {
	withCluster(t, func(c *cluster) {
		c.installOperator("")
		root, users := c.logInAsRoot(), c.logInMany()

		c.run("invalid specs", testInvalidSpecs)
		c.run("rejected releases", func(c *cluster) { testRejections(c, root) })
		c.run("broken candidate", func(c *cluster) {
			load := c.startLoad(users)
			wantExit := c.startPipeline(newRelease("broken", "chat", brokenImage))
			c.wantResult("broken", "RolledBack", "of the candidate's")
			wantExit(1)
			c.wantNoRelease(root, "chat", oldImage)
			failures := load.finish()
			for _, failure := range failures {
				if !strings.HasPrefix(failure, "500 broken") {
					c.Fatalf("a request failed without reaching the broken candidate: %s", failure)
				}
			}
			if len(failures) == 0 {
				c.Error("the candidate got no request")
			}
		})
		c.run("good candidate", func(c *cluster) {
			wantExit := c.startPipeline(newRelease("good", "chat", newImage))
			c.awaitMessage("good", "waiting for enough requests") // no traffic, so no promotion
			c.wantKstatus("good", kstatus.InProgressStatus)
			c.checkCandidatePods("chat", 3)
			c.create(newRelease("second", "chat", brokenImage))
			c.wantResult("second", "RouteLocked", "already releasing chat")
			load := c.startLoad(users)
			c.wantResult("good", "Promoted", newImage)
			c.wantNoRelease(root, "chat", newImage)
			wantExit(0)
			c.kubectl("wait", "--for=condition=Ready=false", "--timeout=0", "release/broken")
			c.awaitRollout()
			load.finishWithoutFailures()
			c.wantRow("good chat " + newImage + " Succeeded 0 Promoted")
		})
		c.run("permissions", func(c *cluster) {
			output := c.kubelet.container(c.operatorPod()).sandbox.output()
			if strings.Contains(output, "forbidden") {
				c.Errorf("the operator lacks a permission:\n%s", output)
			}
			for _, action := range []string{"get secrets", "delete statefulsets", "get services -n default"} {
				args := strings.Fields("auth can-i --as=system:serviceaccount:dongne:operator " + action)
				if answer, _ := c.tryKubectl(args...); answer != "no\n" {
					c.Errorf("kubectl auth can-i %s = %s, want no", action, answer)
				}
			}
		})
	})
}

// checkCandidatePods verifies that a candidate's pods have the documented label, and that a
// disruption budget allows the eviction of only one of them.
func (c *cluster) checkCandidatePods(service string, want int) {
	pods := c.kubectl("get", "pods", "-o", "name", "-l", "dongne.example/candidate="+service)
	if got := strings.Count(pods, "pod/"); got != want {
		c.Fatalf("%d pods have the candidate's label, want %d:\n%s", got, want, pods)
	}
	c.await("the budget covers the candidate", func() bool {
		status := get[policyv1.PodDisruptionBudget](c, "candidates").Status
		return int(status.ExpectedPods) == want && status.DisruptionsAllowed == 1
	})
}

// wantRow verifies that kubectl get releases has a row with these columns.
func (c *cluster) wantRow(columns string) {
	table := c.kubectl("get", "releases")
	if !strings.Contains(strings.Join(strings.Fields(table), " "), columns) {
		c.Errorf("no row starts with %q:\n%s", columns, table)
	}
}

func testInvalidSpecs(c *cluster) {
	c.kubectl("create", "--dry-run=server", "-f", sample)
	shell(c.T, "diff "+sample+" - <<END\n"+c.example("operate-releases.md", "kind: Release")+"END")
	for want, mutate := range map[string]func(*v1alpha1.ReleaseSpec){
		"spec.service":                   func(s *v1alpha1.ReleaseSpec) { s.Service = "../chat" },
		"spec.image":                     func(s *v1alpha1.ReleaseSpec) { s.Image = "" },
		"spec.steps: Required":           func(s *v1alpha1.ReleaseSpec) { s.Steps = nil },
		"less than or equal to 99":       func(s *v1alpha1.ReleaseSpec) { s.Steps[1].Weight = 100 },
		"weights must not decrease":      func(s *v1alpha1.ReleaseSpec) { s.Steps[1].Weight = 5 },
		"pauseSeconds in body should be": func(s *v1alpha1.ReleaseSpec) { s.Steps[0].PauseSeconds = -1 },
	} {
		release := newRelease("invalid", "chat", newImage)
		mutate(&release.Spec)
		err := c.api.Create(c.Context(), release)
		if err == nil || !strings.Contains(err.Error(), want) {
			c.Errorf("creating an invalid release returned %v, want an error that contains %q", err, want)
		}
	}
}

func testRejections(c *cluster, root user) {
	for _, test := range []struct{ service, reason, text string }{
		{"geo", "LocalData", "geo stores its data in local files"},
		{"logs", "LocalData", "logs stores its data in local files"},
		{"search", "FixedNodes", "search assigns its shards"},
		{"chats", "UnknownService", `no route "chats"`},
	} {
		c.create(newRelease(test.service, test.service, newImage))
		c.wantResult(test.service, test.reason, test.text)
	}
	output, _ := c.tryKubectl("patch", "release", "geo", "--type=merge",
		"-p", `{"spec":{"service":"pay"}}`)
	if !strings.Contains(output, "a Release cannot be changed") {
		c.Errorf("kubectl patch printed %s, want an error because a Release cannot be changed", output)
	}

	misspelled := newRelease("misspelled", "pay", newImage)
	misspelled.Spec.Guard.Raw = []byte(`{"samples":5}`)
	c.create(misspelled)
	c.wantResult("misspelled", "InvalidSpec", "samples")
	c.wantNoRelease(root, "pay", oldImage)

	// The operator must not interfere with a release that a person has started by hand, or undo its
	// result.
	c.step(root, "pay", `{"do":"lock"}`)
	c.create(newRelease("locked", "pay", newImage))
	c.wantResult("locked", "RouteLocked", `"root"`)
	c.step(root, "pay", `{"do":"stage","candidate":"http://pay:8085"}`)
	c.step(root, "pay", `{"do":"canary","weight":1}`)
	c.step(root, "pay", `{"do":"all"}`)
	c.step(root, "pay", `{"do":"unlock"}`)
	c.create(newRelease("replaced", "pay", newImage))
	c.wantResult("replaced", "RouteReplaced", "http://pay:8085")
	if primary := c.route(root, "pay").Canary.Primary; primary != "http://pay:8085" {
		c.Errorf("the primary is %q, want the manually released http://pay:8085", primary)
	}
	c.step(root, "pay", `{"do":"reset"}`)
}
