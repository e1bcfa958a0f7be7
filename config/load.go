package config

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"github.com/spf13/pflag"
	"github.com/spf13/viper"

	"dragoman/config/textfile"
)

// Section describes a dialect to this package.
type Section struct {
	Name   string
	Listen string // address of the dialect's own listener in development mode
	Config any    // struct (or pointer to one) with the defaults of the dialect's section; nil if it has none
}

// ownDefaults returns a new, settable copy of the section's defaults.
func (s Section) ownDefaults() reflect.Value {
	if s.Config == nil {
		return reflect.Value{}
	}
	from := reflect.Indirect(reflect.ValueOf(s.Config))
	to := reflect.New(from.Type()).Elem()
	to.Set(from)
	return to
}

func sectionNames(sections []Section) []string {
	names := make([]string, len(sections))
	for i, s := range sections {
		names[i] = s.Name
	}
	return names
}

// Options selects the sources of a configuration. The process's environment is always read.
type Options struct {
	File     string         // empty for no file
	Dir      string         // the node's working directory, for relative paths in File; empty for that of this process
	Dev      *bool          // nil selects development mode if there is no file
	Insecure bool           // see Config.Insecure
	Flags    *pflag.FlagSet // contains the flags added by AddFlags; may be nil
	Sections []Section      // all known dialects
}

// Loaded is a configuration together with the origins of its values.
type Loaded struct {
	Config
	// Origins maps each key with a non-default value to its source: "dragoman.yaml:12", "DRAGOMAN_HTTP_LISTEN" or
	// "--http-listen".
	Origins map[string]string
	// Unused lists unknown DRAGOMAN_ environment variables. They are not errors, because service discovery (in
	// Kubernetes, for example) sets variables named after services.
	Unused []string
	// Warnings lists values that are valid but probably unintended.
	Warnings Problems

	sections []Section
	in       *layers
}

// Explain adds the position in the configuration to an error that a dialect found in its own section, such as
// "dialect ahoy: room.max_member: …". It returns other errors unchanged.
func (l *Loaded) Explain(err error) error {
	if err == nil {
		return nil
	}
	rest, ok := strings.CutPrefix(err.Error(), "dialect ")
	name, text, found := strings.Cut(rest, ": ")
	if _, ours := errors.AsType[Problems](err); ours || !ok || !found || !slices.Contains(sectionNames(l.sections), name) {
		return err
	}
	path := join("dialects", name)
	if key, why, ok := strings.Cut(text, ": "); ok && !strings.ContainsAny(key, " \"") {
		path, text = join(path, key), why
	}
	return Problems{{Path: path, Where: l.in.where(path), Text: text}}
}

// Warn adds a warning about a key, with the key's position in the configuration.
func (l *Loaded) Warn(path, text string) {
	l.Warnings = append(l.Warnings, Problem{Path: path, Where: l.in.where(path), Text: text})
}

// DataDirInFile returns the data_dir that the file sets, even if a flag or a variable overrides it.
func (l *Loaded) DataDirInFile() string {
	if l.in.doc == nil {
		return ""
	}
	dir, _ := l.in.doc.values["data_dir"].(string)
	return dir
}

// Load reads and validates a configuration. An error of type Problems lists all problems found. On error, the
// partly loaded configuration is returned too.
func Load(o Options) (*Loaded, error) {
	l := &Loaded{Config: Default(), Origins: map[string]string{}, sections: o.Sections}
	if o.Dev != nil && *o.Dev || o.Dev == nil && o.File == "" {
		l.Config = Development()
		l.SIP.Listen = DevSIPListen
	}
	l.Insecure = o.Insecure
	for _, s := range o.Sections {
		d := Dialect{Name: s.Name, Enabled: true}
		if l.Dev {
			d.Listen = s.Listen
		}
		l.Dialects = append(l.Dialects, d)
	}
	in := &layers{viper: viper.New(), flags: o.Flags, origins: l.Origins}
	l.in = in
	if o.File != "" {
		if err := in.open(l, o.File, o.Dir); err != nil {
			return l, err
		}
	}
	in.read(l)
	l.Unused = in.unused()
	in.warnOfOpenRooms(l.Rooms)
	in.warnOfClosedFederation(l.Config)
	l.Warnings = in.warnings
	l.warnOfUnknownLogParts()
	l.warnOfMailedLinks()
	l.warnOfIgnoredTemporary()
	if err := l.Validate(); err != nil {
		in.problems.add("", err)
	}
	for i, p := range in.problems {
		if p.Where == "" {
			in.problems[i].Where = in.where(p.Path)
		}
	}
	return l, in.problems.orNil()
}

func (l *Loaded) warnOfMailedLinks() {
	if l.Mail.Server != "" && l.HTTP.PublicURL == "" && l.TLS.Mode == "off" && !l.Dev {
		l.Warn("http.public_url", "is not set, so mailed links to the lobby use the address of http.listen")
	}
}

// layers uses viper to apply flag over environment over file over default. It is seeded with the defaults, because
// viper ignores environment variables for keys that it does not know.
type layers struct {
	viper    *viper.Viper
	doc      *document
	flags    *pflag.FlagSet
	origins  map[string]string
	known    []string // names of the valid environment variables
	problems Problems
	warnings Problems
}

// open reads the file. It records errors in individual keys and continues, so that all are reported together.
func (in *layers) open(l *Loaded, name, work string) error {
	data, err := textfile.ReadBytes(name, MaxFile)
	if _, tooLarge := errors.AsType[*textfile.TooLargeError](err); tooLarge {
		return tooLargeProblem(name)
	}
	if err != nil {
		return fmt.Errorf("cannot read the configuration: %w", err)
	}
	in.doc, err = parse(name, data, reflect.ValueOf(&l.Config).Elem(), l.sections)
	if wrong, told := errors.AsType[Problems](err); told && in.doc != nil {
		in.problems = wrong
	} else if err != nil {
		return err
	}
	in.warnings = in.doc.warnings
	resolvePaths(in.doc.values, "", filepath.Dir(name), work)
	if err := in.viper.MergeConfigMap(in.doc.values); err != nil {
		return fmt.Errorf("cannot load the configuration: %w", err)
	}
	return nil
}

func (in *layers) read(l *Loaded) {
	for _, one := range leaves(reflect.ValueOf(&l.Config).Elem(), "") {
		in.resolveKey(one, nil)
	}
	for i := range l.Dialects {
		d := &l.Dialects[i]
		path := join("dialects", d.Name)
		if in.doc != nil && in.doc.listed != nil {
			d.Enabled = slices.Contains(in.doc.listed, d.Name)
		}
		for _, one := range leaves(reflect.ValueOf(d).Elem(), path) {
			if one.path != path+".name" {
				in.resolveKey(one, nil)
			}
		}
		if own := l.sections[i].ownDefaults(); own.IsValid() {
			d.Settings = map[string]any{}
			for _, one := range leaves(own, path) {
				in.resolveKey(one, func(value any) { setPath(d.Settings, strings.TrimPrefix(one.path, path+"."), value) })
			}
		}
	}
}

// resolveKey determines the value of one key. If the value is not the default, it calls keep, which may be nil.
func (in *layers) resolveKey(one leaf, keep func(any)) {
	in.viper.SetDefault(one.path, plainValue(one.value))
	if !isSections(one.value.Type()) {
		in.bind(one.path, one.value.Type() != secretType)
		defer in.checkOverrides(one)
	}
	if one.value.Type() == secretType {
		in.bind(one.path+"_file", true)
	}
	from := in.origin(one.path)
	if one.value.Type() == secretType {
		file := in.origin(one.path + "_file")
		if file.layer == from.layer && file.layer != byDefault {
			in.origins[one.path] = file.name
			in.problems = append(in.problems, Problem{Path: one.path, Where: file.name, Text: "is set twice: remove either this key or " + one.path + "_file"})
			return
		}
		if file.layer > from.layer {
			in.secretFile(one, file, keep)
			return
		}
	}
	if from.layer == byDefault {
		return
	}
	in.origins[one.path] = from.name
	value := in.viper.Get(one.path)
	fillField(one.value, value, one.path, &in.problems)
	if keep != nil {
		keep(value)
	}
}

func (in *layers) secretFile(one leaf, from origin, keep func(any)) {
	path := one.path + "_file"
	in.origins[one.path] = from.name
	one.value.SetZero()
	if err := assignSecretFile(one.value, in.viper.GetString(path)); err != nil {
		in.problems = append(in.problems, Problem{Path: path, Where: from.name, Text: err.Error()})
		return
	}
	if keep != nil {
		keep(one.value.String()) // as if the secret were inline
	}
}

func (in *layers) bind(path string, flag bool) {
	in.known = append(in.known, EnvName(path))
	// Both calls fail only if an argument is missing.
	_ = in.viper.BindEnv(path, EnvName(path))
	if f := in.givenFlag(path); flag && f != nil {
		_ = in.viper.BindPFlag(path, f)
	}
}

// givenFlag returns the flag that sets a key, or nil.
func (in *layers) givenFlag(path string) *pflag.Flag {
	if in.flags == nil || !in.flags.Changed(FlagName(path)) {
		return nil
	}
	return in.flags.Lookup(FlagName(path))
}

// The layers, in order of increasing precedence.
const (
	byDefault = iota
	byFile
	byVariable
	byFlag
)

// origin is the source of a key's value.
type origin struct {
	layer int
	name  string // as shown to the operator
}

func (in *layers) origin(path string) origin {
	if f := in.givenFlag(path); f != nil {
		return origin{byFlag, "--" + f.Name}
	}
	if env := EnvName(path); slices.Contains(in.known, env) && os.Getenv(env) != "" {
		return origin{byVariable, env}
	}
	if in.doc != nil && in.doc.lines[path] > 0 {
		return origin{byFile, in.doc.where(path)}
	}
	return origin{}
}

// where returns the origin of a path or, if it was not set, of its nearest parent that was.
func (in *layers) where(path string) string {
	for at := path; at != ""; {
		if from := in.origins[at]; from != "" && at != path {
			// The source of a value is recorded per list. Prefer the line of the entry itself, if it is in the file.
			if line := in.doc.where(path); line != "" {
				return line
			}
			return from
		} else if from != "" {
			return from
		}
		cut := strings.LastIndexAny(at, ".[")
		if cut < 0 {
			break
		}
		at = at[:cut]
	}
	if in.doc != nil {
		return in.doc.where(path)
	}
	return ""
}

// OtherVariables returns the DRAGOMAN_ variables, without the prefix, that commands read and that are not
// configuration keys.
func OtherVariables() []string {
	return []string{"CONFIG", "DEV", "INSECURE", "PORTS_FILE", "ADMIN_URL", "ADMIN_KEY", "ADMIN_KEY_FILE"}
}

// Suggest returns the valid variable that is most similar to an unknown one, or "".
func (l *Loaded) Suggest(unused string) string { return textfile.NearestName(unused, l.in.known) }

func (in *layers) unused() []string {
	var out []string
	for _, kv := range os.Environ() {
		name, _, _ := strings.Cut(kv, "=")
		short, ours := strings.CutPrefix(name, "DRAGOMAN_")
		if ours && !slices.Contains(in.known, name) && !slices.Contains(OtherVariables(), short) {
			out = append(out, name)
		}
	}
	slices.Sort(out)
	return out
}

// setPath stores a value under a dotted path.
func setPath(m map[string]any, path string, value any) {
	for {
		head, rest, deeper := strings.Cut(path, ".")
		if !deeper {
			m[head] = value
			return
		}
		next, ok := m[head].(map[string]any)
		if !ok {
			next = map[string]any{}
			m[head] = next
		}
		m, path = next, rest
	}
}
