package doctor

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"

	"github.com/spf13/pflag"
)

// Launch describes how a node is started.
type Launch struct {
	Args      []string // including the program
	Variables map[string]string
	Dir       string
	// Incomplete means that a file with further variables could not be read.
	Incomplete bool
}

// ReadService returns how dragoman.service under root starts the node. Without that unit, Args is empty.
func ReadService(root string) Launch {
	u := loadUnit(root)
	l := Launch{Variables: map[string]string{}, Dir: u.workingDir()}
	variables, found := u.readEnvironment()
	for _, v := range variables {
		name, value, _ := strings.Cut(v, "=")
		l.Variables[name] = value
	}
	l.Args = expandArgs(u["ExecStart"], func(name string) string { return l.Variables[name] })
	l.Incomplete = slices.ContainsFunc(found, func(f Finding) bool { return f.Grade == "warn" })
	return l
}

// apply gives the process the unit's variables and working directory, and sets the flags of ExecStart= that the
// operator has not set. The shell's DRAGOMAN_ variables are removed, because the node does not get them.
func (u unit) apply(flags *pflag.FlagSet) ([]Finding, error) {
	if u == nil {
		return nil, nil
	}
	variables, found := u.readEnvironment()
	errs := []error{flags.Set("config", absolute(flags.Lookup("config").Value.String()))}
	for _, v := range os.Environ() {
		if name, _, _ := strings.Cut(v, "="); strings.HasPrefix(name, "DRAGOMAN_") {
			errs = append(errs, os.Unsetenv(name))
		}
	}
	for _, v := range variables {
		if name, value, ok := strings.Cut(v, "="); ok && name != "" {
			errs = append(errs, os.Setenv(name, value))
		}
	}
	// systemd creates a state directory only at the first start.
	if err := os.Chdir(u.workingDir()); err != nil && !isBelow(u.workingDir(), u.stateDirs()...) {
		found = append(found, Finding{"systemd unit", "warn", "cannot enter the working directory: " + err.Error(), "correct WorkingDirectory="})
	}
	given := map[string]bool{}
	flags.Visit(func(f *pflag.Flag) { given[f.Name] = true })
	flags.ParseErrorsAllowlist.UnknownFlags = true // "serve" has flags that the doctor lacks
	return found, errors.Join(append(errs, flags.ParseAll(expandArgs(u["ExecStart"], os.Getenv), func(f *pflag.Flag, value string) error {
		if given[f.Name] {
			return nil
		}
		return flags.Set(f.Name, value)
	}))...)
}

// expandArgs replaces the variables in a command line. $NAME may stand for several arguments, ${NAME} for one.
func expandArgs(words []string, lookup func(string) string) (args []string) {
	for _, w := range words {
		if strings.HasPrefix(w, "$") && !strings.HasPrefix(w, "${") {
			args = append(args, splitWords(lookup(w[1:]))...)
		} else {
			args = append(args, os.Expand(w, lookup))
		}
	}
	return args
}

// readEnvironment returns the unit's variables as NAME=VALUE; a later one overrides an earlier one.
func (u unit) readEnvironment() (variables []string, found []Finding) {
	const what = "systemd unit"
	variables = append(variables, u["Environment"]...)
	for _, entry := range u["EnvironmentFile"] {
		name, optional := strings.CutPrefix(entry, "-")
		data, err := os.ReadFile(name)
		switch missing := errors.Is(err, fs.ErrNotExist); {
		case missing && !optional:
			found = append(found, Finding{what, "fail", "EnvironmentFile=" + name + " does not exist", "create the file, or remove the line"})
		case err != nil && !missing:
			found = append(found, Finding{what, "warn", "the checks lack the variables of EnvironmentFile=: " + err.Error(), "run the doctor as root"})
		}
		for line := range strings.Lines(strings.ReplaceAll(string(data), "\\\n", "")) {
			key, value, ok := strings.Cut(strings.TrimSpace(line), "=")
			if ok && !strings.ContainsAny(key, "#;") {
				variables = append(variables, strings.TrimSpace(key)+"="+strings.Join(splitWords(value), " "))
			}
		}
	}
	text := fmt.Sprintf("the checks use the command line, the working directory and the %d variables of dragoman.service", len(variables))
	return variables, append(found, Finding{what, "ok", text, ""})
}
