package config

import (
	"fmt"
	"os"
	"path"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

// TestImage checks that the image runs as a non-root user, has a health check, and sets only known variables.
func TestImage(t *testing.T) {
	text, err := os.ReadFile("deploy/Dockerfile")
	if err != nil {
		t.Fatal(err)
	}
	_, image, ok := strings.Cut(string(text), "\nFROM scratch\n")
	if !ok {
		t.Fatal("the image is not built FROM scratch")
	}
	set := map[string]string{}
	for line := range strings.Lines(image) {
		what, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		set[what] = value
	}
	if set["USER"] == "" || strings.HasPrefix(set["USER"], "0") || !strings.Contains(set["HEALTHCHECK"], `"healthcheck"`) || set["ENTRYPOINT"] != `["/dragoman"]` {
		t.Errorf("%q", set)
	}
	name, value, _ := strings.Cut(set["ENV"], "=")
	t.Setenv(name, value)
	var compose struct {
		Configs map[string]struct{ Content string }
	}
	if text, err = os.ReadFile("deploy/compose.yaml"); err != nil {
		t.Fatal(err)
	}
	if err := yaml.Unmarshal(text, &compose); err != nil {
		t.Fatal(err)
	}
	l, err := Load(Options{File: file(t, compose.Configs["dragoman"].Content), Sections: sections()})
	if err != nil || len(l.Unused) > 0 || l.DataDir != "/data" {
		t.Errorf("%v, %q, %q", err, l.Unused, l.DataDir)
	}
}

// TestRecordingImage checks that the compose sample's image differs from the default one only by its base.
func TestRecordingImage(t *testing.T) {
	var compose struct {
		Services map[string]struct {
			Build       struct{ Target string }
			Environment map[string]string
		}
	}
	text, _ := os.ReadFile("deploy/compose.recording.yaml")
	if err := yaml.Unmarshal(text, &compose); err != nil {
		t.Fatal(err)
	}
	service := compose.Services["dragoman"]
	text, _ = os.ReadFile("deploy/Dockerfile")
	stages, plain, _ := strings.Cut(string(text), "\nFROM scratch\n")
	_, variant, _ := strings.Cut(stages, " AS "+service.Build.Target+"\n")
	if !strings.Contains(variant, plain) || !strings.Contains(variant, " ffmpeg fonts-") {
		t.Errorf("the stage %q is:\n%s", service.Build.Target, variant)
	}
	for name, value := range service.Environment {
		t.Setenv(name, value)
	}
	l, err := Load(Options{File: file(t, "data_dir: /data\nhttp: {public_url: https://meet.example.org, trusted_proxies: [172.16.0.0/12]}"), Sections: sections()})
	if err != nil || len(l.Unused) > 0 || !strings.HasPrefix(l.Recorder.Dir, "/data/") {
		t.Errorf("%v, %q, %q", err, l.Unused, l.Recorder.Dir)
	}
}

// TestComposeSecretsAreIgnored checks that the keys of the cluster sample reach neither a commit nor an image's build stage.
func TestComposeSecretsAreIgnored(t *testing.T) {
	var compose struct {
		Secrets map[string]struct{ File string }
	}
	text, _ := os.ReadFile("deploy/compose.cluster.yaml")
	if err := yaml.Unmarshal(text, &compose); err != nil || len(compose.Secrets) == 0 {
		t.Fatalf("the sample has no secrets: %v", err)
	}
	for list, pattern := range map[string]string{"../.gitignore": "/%s/", "deploy/Dockerfile.dockerignore": "%s"} {
		text, _ := os.ReadFile(list)
		for _, secret := range compose.Secrets {
			if want := fmt.Sprintf(pattern, path.Join("config/deploy", path.Dir(secret.File))); !slices.Contains(strings.Fields(string(text)), want) {
				t.Errorf("%s does not list %s, which contains %s", list, want, secret.File)
			}
		}
	}
}
