//go:build !race

package tiers

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// checkout is a repository with the scripts, and the packages a, b and c. Package a measures.
type checkout struct {
	*testing.T
	dir, script string
}

func newCheckout(t *testing.T, script string) checkout {
	t.Parallel()
	for _, program := range []string{"bash", "git"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Skip("the gate needs only Go:", err)
		}
	}
	c := checkout{t, t.TempDir(), script}
	for _, file := range []string{"../../.ci/rows.sh", "../../.ci/" + script, "testdata/go"} {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		c.write(".ci/"+filepath.Base(file), string(text))
	}
	const test = "func TestIt(t *testing.T) {"
	c.write("a/a_test.go", test+" measure.Row("+"t") // divided, so that the real script does not find it here
	c.write("b/b_test.go", test)
	c.write("c/c_test.go", test)
	c.commit()
	return c
}

// write uses a child process, because a concurrent fork could inherit an open file, which then cannot be executed.
func (c checkout) write(name, text string) {
	if out, err := c.shell(`mkdir -p "${NAME%/*}" && echo "$TEXT" >"$NAME" && chmod +x "$NAME"`, "NAME="+name, "TEXT="+text); err != nil {
		c.Fatal(err, out)
	}
}

func (c checkout) shell(line string, env ...string) (string, error) {
	cmd := exec.CommandContext(c.Context(), "bash", "-c", line)
	cmd.Dir, cmd.Env = c.dir, append(env, "PATH="+os.Getenv("PATH"))
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func (c checkout) commit() {
	if out, err := c.shell("git init && git add . && git -c user.name=Ann -c user.email=ann@example.org commit --allow-empty -m test"); err != nil {
		c.Fatal(err, out)
	}
}

// expect runs the script with variables. It checks which packages ran, the exit status, and patterns for lines of the output.
func (c checkout) expect(variables, packages string, passes bool, lines ...string) {
	c.Helper()
	calls := filepath.Join(c.TempDir(), "calls")
	out, err := c.shell(`sleep() { command sleep 0.02; }; export -f sleep; SCRIPT_PID=$$ `+variables+" exec .ci/"+c.script,
		"CALLS="+calls, "GO=.ci/go", "LOGS=logs", "LONG_JOBS=1", "RUN=", "PREVIOUS=old")
	ran, _ := os.ReadFile(calls) // missing if no test ran
	if got := strings.Join(strings.Fields(string(ran)), " "); got != packages || (err == nil) != passes {
		c.Fatalf("ran %q, want %q; error: %v\n%s", got, packages, err, out)
	}
	for _, line := range lines {
		if !regexp.MustCompile("(?m)^" + line).MatchString(out) {
			c.Fatalf("no line matches %q:\n%s", line, out)
		}
	}
}

func TestFailuresStayInTheTable(t *testing.T) {
	c := newCheckout(t, "long")
	c.expect("FAILS=b SKIPS=c", "b c a", false)
	c.expect("", "", false, "b +FAILED .* TestIt", "c +SKIPPED", "measure a a +ok.*\n +TestIt: compared with old")
	c.expect("AGAIN=failed", "b c", true, "b +ok.*\n +earlier: FAILED TestIt")
	c.expect("AGAIN=all", "b c a", true, " +earlier: FAILED TestIt")
	c.expect("AGAIN=yes", "", false, "invalid AGAIN")
}

func TestInterruptedRunContinues(t *testing.T) {
	c := newCheckout(t, "long")
	c.expect("INTERRUPTS=c", "b c", false, "b +ok", "c +PENDING", "measure a a +PENDING")
	c.expect("", "c a", true, "b +ok")
}

func TestResultsBelongToOneSource(t *testing.T) {
	c := newCheckout(t, "long")
	c.expect("ONLY=b", "b", true)
	for range 2 { // with an untracked file, and with a tracked one
		c.commit()
		c.expect("ONLY=b", "b", true)
		for _, text := range []string{"one", "two"} {
			c.write("b/b.go", text)
			c.expect("ONLY=b", "b", true)
		}
		c.expect("ONLY=b", "", true)
		c.write("b/b.go", "three")
	}
}

func TestSelections(t *testing.T) {
	c := newCheckout(t, "long")
	c.expect("RUN=It/part", "b c a", true)
	c.expect("TEST_BINARY=other", "b c a", true)
	c.expect("KIND=measure", "a", true)
	c.expect("KIND=behaviour", "b c", true)
	c.expect("", "", true)
	c.expect("RUN=Missing", "", false, "no test is selected")
}

func TestReleaseCheckContinues(t *testing.T) {
	c := newCheckout(t, "release-check")
	c.expect("ONLY=days FAILS=e2e/days", "e2e/days", false)
	c.expect("ONLY='days|scorecard'", "media", false, "days +FAILED")
}
