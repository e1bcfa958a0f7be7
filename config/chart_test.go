//go:build long && !race

package config

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"
)

// object holds the fields of a rendered Kubernetes object that these tests check.
type object struct {
	Kind     string
	Metadata struct {
		Name        string
		Annotations map[string]string
	}
	Data map[string]string
	Spec struct {
		Replicas        int
		ServiceName     string `yaml:"serviceName"`
		Policy          string `yaml:"podManagementPolicy"`
		Selector        map[string]any
		PublishNotReady bool `yaml:"publishNotReadyAddresses"`
		Template        struct {
			Metadata struct{ Labels, Annotations map[string]string }
			Spec     struct {
				Grace      int            `yaml:"terminationGracePeriodSeconds"`
				Other      map[string]any `yaml:",inline"`
				Containers []struct {
					Image string
					Args  []string
					Other map[string]any `yaml:",inline"`
					Env   []struct{ Name, Value string }
					Ports []struct {
						Name          string
						ContainerPort int `yaml:"containerPort"`
					}
					VolumeMounts []struct {
						Name      string
						MountPath string `yaml:"mountPath"`
					} `yaml:"volumeMounts"`
				}
			}
		}
	}
}

// renderChart runs "helm template", which also validates the values against the chart's schema.
func renderChart(t *testing.T, flags ...string) (map[string]object, error) {
	t.Helper()
	out, err := exec.Command("helm", append([]string{"template", "meet", "deploy/chart"}, flags...)...).CombinedOutput()
	if errors.Is(err, exec.ErrNotFound) {
		t.Fatal("helm not found: install it with \"make helm\"")
	}
	if err != nil {
		return nil, errors.New(string(out))
	}
	all := map[string]object{}
	for dec := yaml.NewDecoder(bytes.NewReader(out)); ; {
		var o object
		if err := dec.Decode(&o); errors.Is(err, io.EOF) {
			return all, nil
		} else if err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		all[o.Kind+" "+o.Metadata.Name] = o
	}
}

// TestChart checks that the chart generates a valid configuration, and that the termination grace period covers
// the drain.
func TestChart(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"admin.key": "a-key-of-enough-characters", "store.key": "a key of enough bytes", "cluster.keys": "AAAA", "store.url": "postgres://dragoman:x@postgres/dragoman",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, replicas := range []string{"1", "3"} {
		all, err := renderChart(t, "--set", "replicas="+replicas, "--set", "serviceMonitor=true", "--set", "config.log.level=warn", "--set", "media.port=7005")
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range []string{"StatefulSet meet", "Service meet", "Service meet-nodes", "PodDisruptionBudget meet", "ServiceMonitor meet"} {
			if all[name].Kind == "" {
				t.Errorf("no %s", name)
			}
		}
		text := strings.ReplaceAll(all["ConfigMap meet"].Data["dragoman.yaml"], "/run/secrets/dragoman", dir)
		l, err := Load(Options{File: file(t, text), Sections: sections()})
		if err != nil {
			t.Fatalf("%v\n%s", err, text)
		}
		if l.Cluster.Enabled() != (replicas == "3") || l.Log.Level != "warn" || l.HTTP.PublicURL != "https://meet.example.org" {
			t.Errorf("%+v", l.Config)
		}
		pod := all["StatefulSet meet"].Spec.Template.Spec
		if mounts := fmt.Sprint(pod.Containers[0].VolumeMounts); !strings.Contains(mounts, " /tmp}") {
			t.Errorf("no writable /tmp: %s", mounts)
		}
		if grace := time.Duration(pod.Grace) * time.Second; grace <= l.Drain.Timeout+l.Drain.Spread {
			t.Errorf("the grace period %s does not cover drain.timeout %s and drain.spread %s", grace, l.Drain.Timeout, l.Drain.Spread)
		}
		for _, p := range pod.Containers[0].Ports {
			if strings.HasPrefix(p.Name, "media") && !strings.HasSuffix(l.Media.UDP, ":7005") {
				t.Errorf("%+v, but media is at %s", p, l.Media.UDP)
			}
		}
	}
	if _, err := renderChart(t, "--set", "replicas=none"); err == nil || !strings.Contains(err.Error(), "replicas") {
		t.Errorf("a value of the wrong type: %v", err)
	}
}

// loadPod returns the configuration of a cluster's pod that has the given address, on the host 192.0.2.7.
func loadPod(t *testing.T, podIP, values string) *Loaded {
	t.Helper()
	all, err := renderChart(t, "--set", "replicas=3,ports.gossip=7000,ports.link=7001,media.port=7002,config.media.turn.udp=:3478,"+values)
	if err != nil {
		t.Fatal(err)
	}
	for _, v := range all["StatefulSet meet"].Spec.Template.Spec.Containers[0].Env {
		t.Setenv(v.Name, strings.NewReplacer("$(POD_IP)", podIP, "$(HOST_IP)", "192.0.2.7").Replace(v.Value))
	}
	dir := t.TempDir()
	writeFiles(t, dir, map[string]string{
		"admin.key": "a-key-of-enough-characters", "store.key": "a key of enough bytes", "cluster.keys": "AAAA", "store.url": "postgres://postgres/dragoman",
	})
	l, err := Load(Options{File: file(t, strings.ReplaceAll(all["ConfigMap meet"].Data["dragoman.yaml"], "/run/secrets/dragoman", dir)), Sections: sections()})
	if err != nil {
		t.Fatal(err)
	}
	return l
}

func TestChartAddresses(t *testing.T) {
	for _, c := range []struct{ podIP, values, turn, advertise string }{
		{"10.0.0.7", "hostNetwork=true", "192.0.2.7", ""},
		{"fd00::7", "media.advertise={[2001:db8::1]:7002}", "2001:db8::1", "[2001:db8::1]:7002"},
		{"10.0.0.7", "config.media.turn.host=turn.example.org", "turn.example.org", ""},
		{"10.0.0.7", "replicas=1,cluster=true", "192.0.2.7", ""},
		{"192.0.2.7", "media.advertise={203.0.113.6/192.0.2.6,203.0.113.7/192.0.2.7}", "192.0.2.7", "203.0.113.6/192.0.2.6,203.0.113.7/192.0.2.7"},
		{"10.0.0.7", "hostNetwork=false", "192.0.2.7", "192.0.2.7"},
	} {
		t.Run(c.values, func(t *testing.T) {
			l := loadPod(t, c.podIP, c.values)
			for _, a := range [][3]string{
				{l.HTTP.Listen, "", "8080"},
				{l.Admin.Listen, "", "9090"},
				{l.Cluster.Bind, c.podIP, "7000"},
				{l.Cluster.Advertise, c.podIP, "7000"},
				{l.Cluster.Link.Listen, c.podIP, "7001"},
				{l.Cluster.Seeds[0], "meet-nodes", "7000"},
			} {
				if host, port, err := net.SplitHostPort(a[0]); err != nil || host != a[1] || port != a[2] {
					t.Errorf("%q, want host %q and port %s: %v", a[0], a[1], a[2], err)
				}
			}
			if l.Media.TURN.Host != c.turn || strings.Join(l.Media.Advertise, ",") != c.advertise {
				t.Errorf("TURN host %q, advertised %q", l.Media.TURN.Host, l.Media.Advertise)
			}
		})
	}
}

func TestChartPublishesDialIn(t *testing.T) {
	const sip = "config.sip.listen=:5060,config.sip.tls_listen=:5061,config.sip.rtp_ports=30001-30004"
	for values, want := range map[string][]int{
		"hostNetwork=false": nil, sip: {5060, 5060, 5061}, sip + ",hostNetwork=false": {5060, 5060, 5061, 30002, 30003, 30004},
	} {
		all, err := renderChart(t, "--set", values)
		if err != nil {
			t.Fatal(err)
		}
		var got []int
		for _, p := range all["StatefulSet meet"].Spec.Template.Spec.Containers[0].Ports {
			if strings.HasPrefix(p.Name, "sip-") || strings.HasPrefix(p.Name, "rtp-") {
				got = append(got, p.ContainerPort)
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: the ports are %v, want %v", values, got, want)
		}
	}
}

func TestChartHidesPlainHTTPAndMetrics(t *testing.T) {
	const pod, ingress, outsider = "2001:db8::7", "10.1.2.3", "198.51.100.1"
	for _, c := range []struct {
		values, peer string
		http, admin  bool
	}{
		{"hostNetwork=true", outsider, false, false},
		{"hostNetwork=true", ingress, true, true},
		{"hostNetwork=true", pod, true, true},
		{"hostNetwork=true", "127.0.0.1", true, true},
		{"clusterNetworks={198.51.100.0/24}", outsider, true, true},
		{"config.admin.allow_from={198.51.100.1}", outsider, false, true},
		{"config.tls.mode=acme,config.tls.acme.names={meet.example.org}", outsider, true, false},
	} {
		t.Run(c.values+" "+c.peer, func(t *testing.T) {
			allows := func(list []string) bool {
				networks, _ := ParseNetworks(list) // Load has checked them
				return len(list) == 0 || slices.ContainsFunc(networks, func(p netip.Prefix) bool { return p.Contains(netip.MustParseAddr(c.peer)) })
			}
			if l := loadPod(t, pod, c.values); allows(l.HTTP.AllowFrom) != c.http || allows(l.Admin.AllowFrom) != c.admin {
				t.Errorf("http.allow_from is %q, and admin.allow_from %q", l.HTTP.AllowFrom, l.Admin.AllowFrom)
			}
		})
	}
}

// serveKubernetes starts an API server that has one ConfigMap, Secret or StatefulSet, and returns Helm's flags for it.
func serveKubernetes(t *testing.T, kind, data string) []string {
	path := map[string]string{"ConfigMap": "configmaps/meet", "Secret": "secrets/dragoman"}[kind]
	resources := func(version string, kinds ...string) string {
		for i, k := range kinds {
			kinds[i] = fmt.Sprintf(`{"name":"%ss","kind":%q,"namespaced":true}`, strings.ToLower(k), k)
		}
		return fmt.Sprintf(`{"groupVersion":%q,"resources":[%s]}`, version, strings.Join(kinds, ","))
	}
	responses := map[string]string{
		"/version":        `{"major":"1","minor":"33","gitVersion":"v1.33.0"}`,
		"/api":            `{"versions":["v1"]}`,
		"/apis":           `{"groups":[{"name":"apps","versions":[{"groupVersion":"apps/v1","version":"v1"}]},{"name":"policy","versions":[{"groupVersion":"policy/v1","version":"v1"}]}]}`,
		"/api/v1":         resources("v1", "ConfigMap", "Secret", "Service"),
		"/apis/apps/v1":   resources("apps/v1", "StatefulSet"),
		"/apis/policy/v1": resources("policy/v1", "PodDisruptionBudget"),
	}
	responses["/api/v1/namespaces/default/"+path] = fmt.Sprintf(`{"apiVersion":"v1","kind":%q,"data":{%s}}`, kind, data)
	responses["/api/v1/namespaces/default/secrets"] = `{"apiVersion":"v1","kind":"SecretList","items":[]}`
	if kind == "StatefulSet" {
		responses["/apis/apps/v1/namespaces/default/statefulsets/meet"] = `{"apiVersion":"apps/v1","kind":"StatefulSet","spec":{` + data + `}}`
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		if responses[r.URL.Path] == "" {
			w.WriteHeader(http.StatusNotFound)
		}
		io.WriteString(w, responses[r.URL.Path])
	}))
	t.Cleanup(server.Close)
	t.Setenv("KUBECACHEDIR", t.TempDir())
	kubeconfig := file(t, "current-context: c\ncontexts: [{name: c, context: {cluster: c}}]\nclusters: [{name: c, cluster: {server: '"+server.URL+"'}}]\n")
	return []string{"--dry-run=server", "--disable-openapi-validation", "--take-ownership", "--namespace=default", "--kubeconfig", kubeconfig, "--kube-apiserver", server.URL}
}

func TestChartKeepsItsDatabase(t *testing.T) {
	const single, clustered = `"dragoman.yaml":"data_dir: /data"`, `"dragoman.yaml":"cluster: {seeds: [a]}"`
	for _, c := range []struct{ kind, data, values, want string }{
		{"Secret", `"store.url":"","cluster.keys":""`, "replicas=1", "postgres"},
		{"Secret", `"admin.key":""`, "replicas=1", "sqlite"},
		{"ConfigMap", clustered, "replicas=1", "postgres"},
		{"ConfigMap", single, "replicas=1", "sqlite"},
		{"ConfigMap", single, "replicas=3", "move its data"},
		{"ConfigMap", single, "replicas=3,cluster=true", "postgres"},
	} {
		all, err := renderChart(t, append(serveKubernetes(t, c.kind, c.data), "--set", c.values)...)
		got := "sqlite"
		if err != nil {
			got = err.Error()
		} else if strings.Contains(all["ConfigMap meet"].Data["dragoman.yaml"], "store.url") {
			got = "postgres"
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

func TestChartSelectsImageVariant(t *testing.T) {
	for values, want := range map[string]string{"recorder.enabled=true": "dragoman:latest", "image.ffmpeg=true": "dragoman:latest-ffmpeg"} {
		all, err := renderChart(t, "--set", values)
		if err != nil {
			t.Fatal(err)
		}
		if got := all["StatefulSet meet"].Spec.Template.Spec.Containers[0].Image; got != want {
			t.Errorf("%s: the image is %s, want %s", values, got, want)
		}
	}
}

// Kubernetes refuses an upgrade that changes the policy.
func TestChartKeepsItsPodManagementPolicy(t *testing.T) {
	if all, err := renderChart(t); all["StatefulSet meet"].Spec.Policy != "OrderedReady" {
		t.Errorf("without a cluster: got %q, %v", all["StatefulSet meet"].Spec.Policy, err)
	}
	for _, c := range []struct{ kind, data, want string }{
		{"Secret", "", "Parallel"},
		{"StatefulSet", `"podManagementPolicy":"OrderedReady"`, "OrderedReady"},
		{"StatefulSet", `"podManagementPolicy":"Parallel"`, "Parallel"},
	} {
		all, err := renderChart(t, serveKubernetes(t, c.kind, c.data)...)
		if got := all["StatefulSet meet"].Spec.Policy; got != c.want {
			t.Errorf("%+v: got %q, %v", c, got, err)
		}
	}
}

func TestChartPassesPodFields(t *testing.T) {
	for field, value := range map[string]string{
		"imagePullSecrets": "imagePullSecrets[0].name", "nodeSelector": "nodeSelector.pool", "tolerations": "tolerations[0].key",
		"topologySpreadConstraints": "topologySpreadConstraints[0].topologyKey", "affinity": "affinity.nodeAffinity.key",
		"priorityClassName": "priorityClassName", "serviceAccountName": "serviceAccountName", "volumes": "recorder.existingClaim",
	} {
		all, err := renderChart(t, "--set", value+"=example,podLabels.team=video,podAnnotations.a=b,storage.className=fast")
		pod := all["StatefulSet meet"].Spec.Template
		has := func(field, text string) bool { return strings.Contains(fmt.Sprint(pod.Spec.Other[field]), text) }
		if !has(field, "example") || !has("affinity", "podAntiAffinity") || pod.Metadata.Labels["team"] != "video" {
			t.Errorf("%s: %+v, %v", value, pod, err)
		}
	}
}

// A draining pod is terminating and fails its readiness probe. Its Service must keep it only if no other pod can serve.
func TestChartServiceDuringDrain(t *testing.T) {
	const nativeLB, podName = "traefik.ingress.kubernetes.io/service.nativelb", "statefulset.kubernetes.io/pod-name"
	for _, c := range []struct {
		values   string
		keepsPod bool
		pod      any    // the only selected pod; the others may still drain after scaling down
		nativeLB string // without it, Traefik drops a terminating pod
	}{
		{"replicas=1", true, "meet-0", "true"},
		{"replicas=1,cluster=true,singlePod=true", true, "meet-0", "true"},
		{"replicas=1,cluster=true", false, nil, ""}, // an autoscaler may add pods
		{"replicas=3,singlePod=true", false, nil, ""},
		{"serviceAnnotations=null", true, "meet-0", "true"}, // as after --reuse-values from chart 0.3
		{"serviceAnnotations.team=video", true, "meet-0", "true"},
		{"replicas=2", false, nil, ""},
		{"replicas=3", false, nil, ""},
	} {
		all, err := renderChart(t, "--set", c.values)
		if err != nil {
			t.Fatal(err)
		}
		s := all["Service meet"]
		if s.Spec.PublishNotReady != c.keepsPod || s.Spec.Selector[podName] != c.pod || s.Metadata.Annotations[nativeLB] != c.nativeLB {
			t.Errorf("%s: publishNotReadyAddresses is %t, the selector %v, the annotations %v", c.values, s.Spec.PublishNotReady, s.Spec.Selector, s.Metadata.Annotations)
		}
		if selector := all["Service meet-nodes"].Spec.Selector; selector[podName] != nil {
			t.Errorf("%s: the seeds are limited to %v", c.values, selector)
		}
	}
	all, err := renderChart(t, "--set-json", fmt.Sprintf(`serviceAnnotations={%q:"false"}`, nativeLB))
	if got := all["Service meet"].Metadata.Annotations; got[nativeLB] != "false" {
		t.Errorf("the operator's annotation is lost: %v, %v", got, err)
	}
}

// A single node closes its rooms one by one during drain.spread, and their clients must wait for the restart.
func TestChartSpreadsOnlyInCluster(t *testing.T) {
	for values, want := range map[string]int{
		"replicas=1": 0, "replicas=3": 60, "cluster=true": 60, "cluster=true,singlePod=true": 0, "drain.spread=90": 90, "replicas=3,drain.spread=0": 0,
	} {
		all, err := renderChart(t, "--set", values)
		if err != nil {
			t.Fatal(err)
		}
		text, grace := all["ConfigMap meet"].Data["dragoman.yaml"], all["StatefulSet meet"].Spec.Template.Spec.Grace
		if !strings.Contains(text, fmt.Sprintf("spread: %ds\n", want)) || grace <= 1800+want {
			t.Errorf("%s: want a spread of %d s, got a grace period of %d s and\n%s", values, want, grace, text)
		}
	}
}

// Kubernetes restarts the remaining pods if their template changes.
func TestChartScalesWithoutRestart(t *testing.T) {
	one, err1 := renderChart(t, "--set", "cluster=true,replicas=1")
	three, err3 := renderChart(t, "--set", "cluster=true,replicas=3")
	if err := errors.Join(err1, err3); err != nil {
		t.Fatal(err)
	}
	if a, b := one["StatefulSet meet"].Spec.Template, three["StatefulSet meet"].Spec.Template; !reflect.DeepEqual(a, b) {
		t.Errorf("the pods differ:\n%+v\n%+v", a, b)
	}
}
