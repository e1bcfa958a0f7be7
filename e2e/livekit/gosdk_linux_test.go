//go:build long && !race

package livekit

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"dragoman/config"
	"dragoman/e2e/node"
)

const (
	goSDK = "github.com/livekit/server-sdk-go/v2"
	// envSDKTests names the SDK's compiled tests, and envSDKDir its folder. The child process has both.
	envSDKTests = "DRAGOMAN_GO_SDK_TESTS"
	envSDKDir   = "DRAGOMAN_GO_SDK_DIR"
)

// TestGoSDKSuite runs the integration tests of server-sdk-go, unchanged from its module, against a node. They
// connect to localhost:7880, so the node and the tests run in a network namespace of their own.
func TestGoSDKSuite(t *testing.T) {
	if os.Getenv(envSDKDir) != "" {
		runGoSDKSuite(t, os.Getenv(envSDKTests), os.Getenv(envSDKDir))
		return
	}
	tests := os.Getenv(envSDKTests) // set it to save the compilation
	if tests == "" {
		tests = filepath.Join(t.TempDir(), "sdk.test")
		output(t, exec.CommandContext(t.Context(), "go", "test", "-c", "-o", tests, goSDK))
	}
	dir := strings.TrimSpace(output(t, exec.CommandContext(t.Context(), "go", "list", "-m", "-f", "{{.Dir}}", goSDK)))
	child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$", "-test.v")
	child.Env = append(os.Environ(), envSDKTests+"="+tests, envSDKDir+"="+dir)
	child.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET, Pdeathsig: syscall.SIGKILL}
	out, err := child.CombinedOutput()
	if err != nil {
		t.Fatalf("the suite failed in its network namespace, which needs root: %v\n%s", err, out)
	}
	t.Log(strings.Join(regexp.MustCompile(`--- PASS: .*`).FindAllString(string(out), -1), "\n"))
}

func runGoSDKSuite(t *testing.T, tests, dir string) {
	t.Helper()
	const address = "10.78.80.1" // the SDK gathers no ICE candidates on the loopback interface
	for _, args := range []string{
		"link set lo up", "link add sdk0 type veth peer name sdk1", "address add " + address + "/24 dev sdk0", "link set sdk0 up", "link set sdk1 up",
	} {
		node.IP(t, args)
	}
	const key, secret = "sdk", "the secret of the Go SDK's own tests"
	node.Start(t, node.Options{Config: func(c *config.Config) {
		c.HTTP.Listen, c.Insecure = "127.0.0.1:7880", true // no other host can reach the namespace
		c.Media.UDP, c.Media.TCP, c.Media.TURN.UDP = address+":0", address+":0", address+":0"
		c.Dialects = []config.Dialect{{Name: "livekit", Enabled: true, Hosts: []string{"localhost"}, Settings: map[string]any{
			"keys": []any{map[string]any{"key": key, "secret": secret}},
		}}}
	}})
	source, err := os.ReadFile(filepath.Join(dir, "integration_test.go"))
	if err != nil {
		t.Fatal(err)
	}
	found := regexp.MustCompile(`(?m)^func (Test\w+)\(t \*testing\.T\)`).FindAllStringSubmatch(string(source), -1)
	if len(found) == 0 {
		t.Fatal("integration_test.go has no tests")
	}
	for _, match := range found {
		t.Run(match[1], func(t *testing.T) {
			run := exec.CommandContext(t.Context(), tests, "-test.run=^"+match[1]+"$", "-test.v", "-test.timeout=45s")
			run.Dir, run.Env = dir, []string{"LIVEKIT_KEYS=" + key + ": " + secret} // without CI, which would skip a test
			if out := output(t, run); !strings.Contains(out, "--- PASS: "+match[1]+" ") {
				t.Errorf("the test did not run:\n%s", out)
			}
		})
	}
}

// output runs a command that must succeed, and returns its output.
func output(t *testing.T, c *exec.Cmd) string {
	t.Helper()
	out, err := c.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", c, err, out)
	}
	return string(out)
}
