//go:build long

package config

import (
	"bytes"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"
)

// object is what these tests look at of what the chart makes.
type object struct {
	Kind     string
	Metadata struct{ Name string }
	Data     map[string]string
	Spec     struct {
		Replicas    int
		ServiceName string `yaml:"serviceName"`
		Selector    any
		Template    struct {
			Metadata struct{ Labels map[string]string }
			Spec     struct {
				Grace      int `yaml:"terminationGracePeriodSeconds"`
				Containers []struct {
					Args  []string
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

// rendered is what Helm makes of the chart, which it checks against the schema of its values.
func rendered(t *testing.T, flags ...string) (map[string]object, error) {
	t.Helper()
	out, err := exec.Command("helm", append([]string{"template", "meet", "deploy/chart"}, flags...)...).CombinedOutput()
	if errors.Is(err, exec.ErrNotFound) {
		t.Fatal("install Helm: \"make helm\" does")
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

// TestChart: what the chart gives its nodes is a configuration that is right, and Kubernetes
// waits for as long as they need to go.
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
		all, err := rendered(t, "--set", "replicas="+replicas, "--set", "serviceMonitor=true", "--set", "config.log.level=warn", "--set", "media.port=7005")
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
		if grace := time.Duration(pod.Grace) * time.Second; grace <= l.Drain.Timeout+l.Drain.Spread {
			t.Errorf("%s are less than %s and %s", grace, l.Drain.Timeout, l.Drain.Spread)
		}
		for _, p := range pod.Containers[0].Ports {
			if strings.HasPrefix(p.Name, "media") && !strings.HasSuffix(l.Media.UDP, ":7005") {
				t.Errorf("%+v, but media is at %s", p, l.Media.UDP)
			}
		}
	}
	if _, err := rendered(t, "--set", "replicas=none"); err == nil || !strings.Contains(err.Error(), "replicas") {
		t.Errorf("a value of the wrong kind: %v", err)
	}
}
