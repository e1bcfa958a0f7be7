//go:build long && !race

package config

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestAlertRules(t *testing.T) {
	for _, args := range []string{"check rules --lint-fatal deploy/alerts.yaml", "test rules testdata/alerts_test.yaml"} {
		if out, err := exec.Command("promtool", strings.Fields(args)...).CombinedOutput(); err != nil {
			t.Errorf("promtool %s: %v (\"make test-long\" installs it)\n%s", args, err, out)
		}
	}
}

func TestAlertRulesMatchTheManual(t *testing.T) {
	read := func(name string) string {
		data, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		return string(data)
	}
	metric, rules := regexp.MustCompile(`dragoman_\w+`), read("deploy/alerts.yaml")
	guides, _ := filepath.Glob("../docs/*.md")
	reference, _ := filepath.Glob("../docs/reference/*.md")
	for _, page := range append(guides, reference...) {
		advice := regexp.MustCompile(`(?i)alert (on|if|when) [^.|]*`).FindAllString(read(page), -1)
		for _, name := range metric.FindAllString(strings.Join(advice, " "), -1) {
			if !strings.Contains(rules, name) {
				t.Errorf("%s recommends an alert on %s, which has no rule", page, name)
			}
		}
	}
}
