package main

import (
	"regexp"
	"strings"
	"testing"
)

func TestTokenWebhook(t *testing.T) {
	run := func(in string, args ...string) (string, error) {
		var out strings.Builder
		c := tokenCommand()
		c.SetIn(strings.NewReader(in))
		c.SetOut(&out)
		c.SetErr(&out)
		c.SetArgs(append([]string{"webhook"}, args...))
		err := c.Execute()
		return out.String(), err
	}
	generated, err := run("")
	if err != nil || !regexp.MustCompile(`^whsec_[A-Za-z0-9+/]{43}=\n$`).MatchString(generated) {
		t.Errorf("%q, %v", generated, err)
	}
	for in, want := range map[string]string{generated: generated, "sixteen letters!\n": "whsec_c2l4dGVlbiBsZXR0ZXJzIQ==\n"} {
		if got, err := run(in, "--convert"); err != nil || got != want {
			t.Errorf("%q, %v, want %q", got, err, want)
		}
	}
	if _, err := run("", "--convert"); err == nil {
		t.Error("an empty secret was converted")
	}
}
