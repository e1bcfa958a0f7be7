package doctor

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"dragoman/config/textfile"
)

// Launch describes how a node is started.
type Launch struct {
	Args      []string // including the program
	Variables map[string]string
	Dir       string
	// Unreadable names a file or a script with further settings that this user cannot determine; it may be empty.
	Unreadable string
}

// ReadService returns how dragoman.service under root starts the node. Without that unit, Args is empty. Values may contain Unknown.
func ReadService(root string) Launch {
	u := loadUnit(root)
	l := Launch{Variables: map[string]string{}, Dir: u.workingDir(), Unreadable: u.last(unreadableFiles)}
	variables, _ := u.readEnvironment()
	for _, v := range variables {
		name, value, _ := strings.Cut(v, "=")
		l.Variables[name] = u.findCredential(value)
	}
	for _, arg := range u.expandArgs(variables) {
		l.Args = append(l.Args, u.findCredential(arg))
	}
	for _, entry := range u["EnvironmentFile"] {
		name := strings.TrimPrefix(entry, "-")
		if _, err := textfile.ReadBytes(name, textfile.MaxSize); err != nil && !errors.Is(err, fs.ErrNotExist) {
			l.Unreadable = name
		}
	}
	l.unwrapScript()
	l.addEnvArguments()
	return l
}

// addEnvArguments adds the variables of a command line such as env NAME=VALUE dragoman serve.
func (l *Launch) addEnvArguments() {
	if len(l.Args) == 0 || filepath.Base(l.Args[0]) != "env" {
		return
	}
	for _, arg := range l.Args[1:] {
		if name, value, ok := strings.Cut(arg, "="); ok && strings.HasPrefix(name, "DRAGOMAN_") {
			l.Variables[name] = value
		}
	}
}

var (
	shellName  = regexp.MustCompile(`(^|/)((a|ba|da|k|z)?sh|su|runuser)$`)
	scriptFlag = regexp.MustCompile(`^-[a-z]*c$`)
	// shellSyntax matches a script that is more than one command with literal arguments.
	shellSyntax = regexp.MustCompile("[;&|<>()$`*?~\n" + Unknown + `]|DRAGOMAN_\w+=`)
)

// unwrapScript replaces a command line such as sh -c "exec dragoman serve" by the words of its script.
func (l *Launch) unwrapScript() {
	i := slices.IndexFunc(l.Args, scriptFlag.MatchString)
	if i < 0 || i+1 == len(l.Args) || slices.Contains(l.Args[:i], "serve") || !slices.ContainsFunc(l.Args[:i], shellName.MatchString) {
		return
	}
	script := l.Args[i+1]
	if shellSyntax.MatchString(script) {
		l.Unreadable = "the shell script in ExecStart="
	}
	l.Args = splitWords(script)
}

// findCredential replaces the path of a LoadCredential= file by that of its source, while the service is stopped.
func (u unit) findCredential(value string) string {
	for _, entry := range u["LoadCredential"] {
		name, source, _ := strings.Cut(entry, ":")
		path := credentialsDir + "/" + name
		if _, err := os.Stat(path); err != nil && filepath.IsAbs(source) && strings.HasSuffix(value, path) {
			return strings.TrimSuffix(value, path) + source
		}
	}
	return value
}

// apply gives the process the unit's variables and working directory, and sets the flags of ExecStart= that the
// operator has not set. The shell's DRAGOMAN_ variables are removed, because the node does not get them.
func (u unit) apply(flags *pflag.FlagSet) ([]Finding, error) {
	if u == nil {
		return nil, nil
	}
	variables, found := u.readEnvironment()
	args := u.expandArgs(variables)
	ours := slices.DeleteFunc(slices.Clone(variables), func(v string) bool { return !strings.HasPrefix(v, "DRAGOMAN_") })
	if slices.ContainsFunc(slices.Concat(ours, args, u["WorkingDirectory"]), IsUnknown) { // the others may be invalid without it
		const text = "the checks lack its variables and flags, because only systemd or the running service has some of their values"
		return []Finding{{"systemd unit", "warn", text, "if it has LoadCredential=, start the service; otherwise pass those keys as flags"}}, nil
	}
	file := flags.Lookup("config").Value.String()
	if file != "" {
		file = absolute(file)
	}
	errs := []error{flags.Set("config", file)}
	for _, v := range os.Environ() {
		if name, _, _ := strings.Cut(v, "="); strings.HasPrefix(name, "DRAGOMAN_") {
			errs = append(errs, os.Unsetenv(name))
		}
	}
	for _, v := range variables {
		if name, value, ok := strings.Cut(v, "="); ok && name != "" && !strings.Contains(value, Unknown) {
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
	errs = append(errs, flags.ParseAll(args, func(f *pflag.Flag, value string) error {
		if given[f.Name] {
			return nil
		}
		return flags.Set(f.Name, value)
	}))
	return found, errors.Join(errs...)
}

// expandArgs returns the command line with its variables replaced. $NAME may stand for several arguments or none, ${NAME} for one.
func (u unit) expandArgs(variables []string) (args []string) {
	values := map[string]string{"CREDENTIALS_DIRECTORY": credentialsDir, "STATE_DIRECTORY": strings.Join(u.stateDirs(), ":")}
	for _, v := range variables {
		name, value, _ := strings.Cut(v, "=")
		values[name] = value
	}
	for _, w := range u["ExecStart"] {
		if strings.HasPrefix(w, "$") && !strings.HasPrefix(w, "${") {
			args = append(args, splitWords(values[w[1:]])...)
			continue
		}
		args = append(args, os.Expand(w, func(name string) string {
			if value, isSet := values[name]; isSet {
				return value
			}
			return Unknown // systemd sets further variables
		}))
	}
	return args
}

// readEnvironment returns the unit's variables as NAME=VALUE; a later one overrides an earlier one.
func (u unit) readEnvironment() (variables []string, found []Finding) {
	const what = "systemd unit"
	variables = append(variables, u["Environment"]...)
	for _, entry := range u["EnvironmentFile"] {
		name, optional := strings.CutPrefix(entry, "-")
		data, err := textfile.ReadBytes(name, textfile.MaxSize)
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
