// Command suite runs tests, and says at the end which were the slowest, what failed, and how
// to run just that again.
//
//	suite [FLAGS] -- GO_TEST_ARGUMENTS [(-- | + | ++ | then) GO_TEST_ARGUMENTS]...
//
// Each set of arguments is a `go test` of its own. One after "--" starts when all before it have
// ended. One after "+" runs beside the one before it, and one after "++" does so at a lower
// priority: tests that only compute use the time that tests with real media spend waiting.
// One after "then" starts when the one before it has ended, and at its priority.
// Where the machine has no two cores for them, all of them run one after another, package by
// package: meetings with real media fall apart when they have to share a core.
// Flags are written -name=value. ./... stands for all packages that are named nowhere else.
package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"time"

	"gotest.tools/gotestsum/testjson"
)

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run() error {
	times := flag.Int("times", 1, "run everything so many `times`")
	busy := flag.Int("busy", 0, "keep so many `cores` busy with nothing meanwhile")
	shake := flag.String("shake", "", "let goroutines overtake each other at random; keep what that needs in this `folder`")
	without := flag.String("without", "", "`packages` that are no part of ./..., with blanks between them")
	events := flag.String("events", os.DevNull, "keep all that go test -json says in this `file`")
	flag.Parse()
	for range *busy {
		go func() {
			for { //nolint:staticcheck // that is what it is for
			}
		}()
	}
	file, err := os.Create(*events)
	if err != nil {
		return err
	}
	s := suite{out: os.Stdout, events: file}
	parts := split(flag.Args())
	if *shake != "" {
		if err := shakeAll(parts, *shake); err != nil {
			return errors.Join(err, file.Close())
		}
	}
	if err = s.expand(parts, strings.Fields(*without)); err == nil {
		parts = slices.Repeat(parts, *times)
		if cores := ourCores(); cores < enough {
			fmt.Printf("Tests get %.1f cores of this machine: one package at a time, which takes twice as long.\n", cores)
			queue(parts)
		}
		err = s.run(parts)
		report(s.out, parts)
	}
	return errors.Join(err, file.Close())
}

// part is one `go test`.
type part struct {
	args      []string
	beside    bool                // it runs beside the one before it …
	humble    bool                // … at a lower priority
	follows   bool                // it waits for the one before it, and for no other
	tests     *testjson.Execution // nil: it has not run
	took, cpu time.Duration

	race           []string // see noteRace, which has …
	stacks, wanted int      // … seen so many stacks, and wants so many more lines of the last
}

// split cuts arguments at each "--", "+", "++" and "then".
func split(args []string) []part {
	parts := []part{{}}
	for _, arg := range args {
		switch last := &parts[len(parts)-1]; arg {
		case "--", "+", "++":
			parts = append(parts, part{beside: arg != "--", humble: arg == "++"})
		case "then":
			parts = append(parts, part{beside: true, follows: true, humble: last.humble})
		default:
			last.args = append(last.args, arg)
		}
	}
	return parts
}

func isFlag(arg string) bool { return strings.HasPrefix(arg, "-") }

// suite runs parts.
type suite struct {
	dir string // where to run go; empty: here

	mu          sync.Mutex // for writing
	out, events io.Writer
}

// all are the packages that no part names.
const all = "./..."

// expand puts packages in the place of all.
func (s *suite) expand(parts []part, without []string) error {
	for _, p := range parts {
		without = append(without, p.args...)
	}
	named, err := s.list(slices.DeleteFunc(without, func(arg string) bool { return arg == all || isFlag(arg) }))
	if err != nil {
		return err
	}
	others, err := s.list([]string{all})
	others = slices.DeleteFunc(others, func(p string) bool { return slices.Contains(named, p) })
	for i, p := range parts {
		if at := slices.Index(p.args, all); at >= 0 {
			parts[i].args = slices.Replace(p.args, at, at+1, others...)
		}
	}
	return err
}

// list returns the paths of packages.
func (s *suite) list(packages []string) ([]string, error) {
	if len(packages) == 0 {
		return nil, nil
	}
	cmd := exec.Command("go", append([]string{"list"}, packages...)...)
	cmd.Dir, cmd.Stderr = s.dir, os.Stderr
	out, err := cmd.Output()
	return strings.Fields(string(out)), err
}

// run runs all parts, also after one that failed: a run is to tell everything.
func (s *suite) run(parts []part) error {
	errs := make([]error, len(parts))
	var running sync.WaitGroup
	ended := make([]chan struct{}, len(parts))
	for i := range parts {
		if !parts[i].beside {
			running.Wait()
		}
		ended[i] = make(chan struct{})
		running.Go(func() {
			defer close(ended[i])
			if parts[i].follows {
				<-ended[i-1]
			}
			errs[i] = s.test(&parts[i])
		})
	}
	running.Wait()
	return errors.Join(errs...)
}

// test runs one part.
func (s *suite) test(p *part) error {
	args := append([]string{"go", "test", "-json"}, p.args...)
	if p.humble {
		args = append([]string{"nice", "-n", "7"}, args...) // a fifth of the weight: slow, but never starved
	}
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Dir = s.dir
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	stderr, err := cmd.StderrPipe()
	if err != nil {
		return err
	}
	begin := time.Now()
	if err := cmd.Start(); err != nil {
		return err
	}
	p.tests, err = testjson.ScanTestOutput(testjson.ScanConfig{
		Stdout: stdout, Stderr: stderr, IgnoreNonJSONOutputLines: true,
		Handler: progress{s, p, testjson.NewEventFormatter(s.out, "pkgname-and-test-fails", testjson.FormatOptions{HideEmptyPackages: true})},
	})
	err = errors.Join(err, cmd.Wait())
	p.took, p.cpu = time.Since(begin), cmd.ProcessState.UserTime()+cmd.ProcessState.SystemTime()
	return err
}

// progress tells of each package when it is done, and of each test that fails at once.
type progress struct {
	s    *suite
	part *part
	testjson.EventFormatter
}

func (p progress) Event(e testjson.TestEvent, tests *testjson.Execution) error {
	p.part.noteRace(e.Output)
	p.s.mu.Lock()
	defer p.s.mu.Unlock()
	_, err := fmt.Fprintf(p.s.events, "%s\n", e.Bytes())
	return errors.Join(err, p.Format(e, tests))
}

func (progress) Err(text string) error {
	_, err := fmt.Fprintln(os.Stderr, text)
	return err
}
