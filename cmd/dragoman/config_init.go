package main

import (
	"bufio"
	"bytes"
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"dragoman/bridge/catalog"
	"dragoman/cmd/doctor"
	"dragoman/config"
	"dragoman/dialects"
	"dragoman/dialects/ahoy"
	"dragoman/dialects/all"
	"dragoman/dialects/asn"
	"dragoman/dialects/k3k"
	"dragoman/dialects/livekit"
	"dragoman/dialects/spreed"
)

func configInit() *cobra.Command {
	var (
		s        config.Setup
		dialects []string
		ask      bool
		share    bool
	)
	c := &cobra.Command{
		Use: "init [FILE]", Short: "Write a configuration file", Args: cobra.MaximumNArgs(1),
		Long: "Writes a configuration to FILE, or to standard output. Without flags it sets data_dir, and lists every\n" +
			"key with its default and description.\n\n" +
			"With --domain it is a short configuration for a node behind a reverse proxy or with its own\n" +
			"certificate; the proxy's configuration, an admin key, a user file and the secret of a LiveKit API\n" +
			"key are written next to FILE, and the ports to open are listed. On a terminal it prompts for\n" +
			"missing values. Existing files are never overwritten.",
		Example: "  dragoman config init dragoman.yaml --domain meet.example.org --proxy nginx --dialect ahoy=uc.example.org --dialect k3k",
	}
	f := c.Flags()
	f.StringVar(&s.Domain, "domain", "", "host name at which clients reach the node")
	f.StringVar(&s.Proxy, "proxy", "", "reverse proxy that terminates TLS: "+strings.Join(config.Proxies(), ", "))
	f.BoolVar(&s.ACME, "acme", false, "without a proxy: obtain a certificate from Let's Encrypt; this accepts its terms")
	f.StringVar(&s.ACMEMail, "acme-mail", "", "with --acme: contact email address for the CA")
	f.StringVar(&s.CertFile, "cert-file", "", "without a proxy: PEM file with the certificate and its chain")
	f.StringVar(&s.KeyFile, "key-file", "", "without a proxy: PEM file with the certificate's private key")
	f.StringArrayVar(&dialects, "dialect", nil, "dialect to enable, as NAME or NAME=HOST to give it its own host name; may be repeated; none: only the lobby (default all)")
	f.StringVar(&s.Address, "address", "", "public IP address for media, if the host is behind NAT")
	f.StringVar(&s.DataDir, "data-dir", "",
		"directory for persistent data (default DRAGOMAN_DATA_DIR or "+systemDataDir+"; without root and --domain, "+userDataDir+" next to FILE)")
	f.StringSliceVar(&s.Languages, "languages", nil, "languages of notices and telephone prompts, such as de,en; the first is the fallback (default en)")
	f.BoolVar(&share, "share-port", false, "with --proxy nginx: carry media on port 443 even if this host's nginx does not allow it yet")
	f.BoolVar(&ask, "ask", false, "prompt for missing values even if standard input is not a terminal")
	_ = c.RegisterFlagCompletionFunc("proxy", cobra.FixedCompletions(config.Proxies(), cobra.ShellCompDirectiveNoFileComp)) // the flag exists
	c.RunE = func(c *cobra.Command, args []string) error {
		file := ""
		if len(args) > 0 {
			file = args[0]
		}
		in, terminal := c.InOrStdin().(*os.File)
		canPrompt := file != "" && terminal && isTerminal(in)
		if ask || s.Domain == "" && canPrompt {
			if err := askSetup(&s, &dialects, c.InOrStdin(), c.OutOrStdout()); err != nil {
				return err
			}
		}
		s.DataDir = chooseDataDir(s, file, os.Geteuid())
		if s.Domain == "" {
			if slices.ContainsFunc([]string{"proxy", "acme", "acme-mail", "cert-file", "key-file", "dialect", "address", "languages", "share-port"}, f.Changed) {
				return usageError{errors.New("these flags require --domain")}
			}
			return writeNew(file, 0o640, c.OutOrStdout(), func(w io.Writer) error { return config.WriteSample(w, sections(), s.DataDir) })
		}
		_, languageErr := catalog.New(s.Languages)
		if err := errors.Join(languageErr, checkCertificateSource(s), addDialects(&s, dialects)); err != nil {
			return usageError{err}
		}
		if s.Proxy == "nginx" && !share {
			s.Obstacle = findSharingObstacle(c.Context())
		}
		return writeSetup(c, s, file)
	}
	return c
}

// Default data directories of "config init". The package's unit creates the first.
const (
	systemDataDir = "/var/lib/dragoman"
	userDataDir   = "dragoman-data"
)

// chooseDataDir returns the data_dir for a new configuration file: the flag's value, or a directory that the node's
// user can create. A site's file and standard output are usually installed later, for the package's user. The path is
// absolute, because the node may start in another directory.
func chooseDataDir(s config.Setup, file string, uid int) string {
	dir := cmp.Or(s.DataDir, os.Getenv(config.EnvName("data_dir")))
	switch {
	case dir != "":
	case uid == 0 || s.Domain != "" || file == "" || file == installedConfig:
		dir = systemDataDir
	default:
		dir = filepath.Join(filepath.Dir(file), userDataDir)
	}
	if abs, err := filepath.Abs(dir); err == nil {
		return abs
	}
	return dir
}

// prompter prompts for missing values. An empty reply selects the default shown in brackets.
type prompter struct {
	in  *bufio.Reader
	out io.Writer
}

func (p prompter) ask(to *string, text, usual string) error {
	if *to != "" {
		return nil
	}
	if usual != "" {
		text += " [" + usual + "]"
	}
	if _, err := fmt.Fprint(p.out, text+": "); err != nil {
		return err
	}
	line, err := p.in.ReadString('\n')
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	*to = cmp.Or(strings.TrimSpace(line), usual)
	return nil
}

// askCertificate prompts for the source of the certificate, unless a flag has set it.
func (p prompter) askCertificate(s *config.Setup) error {
	source := s.Proxy
	if s.ACME {
		source = "acme"
	} else if s.CertFile != "" {
		source = "files"
	}
	if err := p.ask(&source, "Source of the TLS certificate: a reverse proxy ("+strings.Join(config.Proxies(), ", ")+"), acme or files", "nginx"); err != nil {
		return err
	}
	switch source = strings.ToLower(source); source {
	case "acme":
		s.ACME = true
		return p.ask(&s.ACMEMail, "Email address for Let's Encrypt (optional; continuing accepts its terms)", "")
	case "files", "none":
		return errors.Join(p.ask(&s.CertFile, "File with the certificate and its chain", ""), p.ask(&s.KeyFile, "File with the certificate's private key", ""))
	}
	s.Proxy = source
	return nil
}

// askSetup prompts for the site-specific values. It stops if the domain is left empty.
func askSetup(s *config.Setup, dialects *[]string, in io.Reader, out io.Writer) error {
	p := prompter{bufio.NewReader(in), out}
	if err := p.ask(&s.Domain, "Host name at which clients reach the node, such as meet.example.org (empty writes all defaults)", ""); err != nil || s.Domain == "" {
		return err
	}
	if err := p.askCertificate(s); err != nil {
		return err
	}
	if len(*dialects) > 0 {
		return nil
	}
	var all string
	err := p.ask(&all, "Dialects to enable, separated by spaces, or none for only the lobby (NAME=HOST keeps the host name of an old server)", "all")
	if all != "all" {
		*dialects = strings.Fields(strings.ReplaceAll(all, ",", " "))
	}
	return err
}

// checkCertificateSource requires exactly one of a proxy, ACME and certificate files.
func checkCertificateSource(s config.Setup) error {
	sources := 0
	for _, given := range []bool{s.Proxy != "", s.ACME, s.CertFile != ""} {
		if given {
			sources++
		}
	}
	switch {
	case s.Proxy != "" && !slices.Contains(config.Proxies(), s.Proxy):
		return fmt.Errorf("--proxy %q is not one of %s", s.Proxy, strings.Join(config.Proxies(), ", "))
	case sources != 1 || (s.CertFile == "") != (s.KeyFile == ""):
		return errors.New("specify exactly one source of the TLS certificate: --proxy, --acme, or --cert-file with --key-file")
	case s.ACMEMail != "" && !s.ACME:
		return errors.New("--acme-mail needs --acme")
	}
	return nil
}

// hostName is strict because names go unquoted into the proxy's file.
var hostName = regexp.MustCompile(`^\w([\w.-]*\w)?$`)

// expandDialects returns the dialects that the values of --dialect select from names.
func expandDialects(values, names []string) ([]string, error) {
	switch {
	case len(values) == 0:
		return names, nil
	case !slices.Contains(values, "none"):
		return values, nil
	case len(values) > 1:
		return nil, errors.New("--dialect none cannot be combined with another --dialect: omit it, because the lobby is always enabled")
	}
	return nil, nil
}

// addDialects adds the dialects that the values of --dialect select, with the names that their clients derive from
// the domain.
func addDialects(s *config.Setup, values []string) error {
	var names []string
	for _, e := range all.List() {
		names = append(names, e.New().Name())
	}
	dialects, err := expandDialects(values, names)
	if err != nil {
		return err
	}
	for _, d := range dialects {
		name, host, _ := strings.Cut(d, "=")
		i := slices.Index(names, name)
		if i < 0 {
			return fmt.Errorf("unknown dialect %q: choose from %s, or none for only the lobby", d, strings.Join(names, ", "))
		}
		if slices.ContainsFunc(s.Dialects, func(d config.SetupDialect) bool { return d.Name == name }) {
			return fmt.Errorf("--dialect %s is given twice: to add more host names, edit the dialect's hosts in the generated file", name)
		}
		one := config.SetupDialect{Name: name, Host: host}
		switch name {
		case ahoy.Name, spreed.Name: // their clients start a meeting by creating its room
			one.Create = new(true)
		case k3k.Name:
			one.Create = new(false)
		case asn.Name:
			one.Domain = s.Domain
		case livekit.Name:
			one.APIKey, one.Secret = "API"+rand.Text()[:12], rand.Text()+rand.Text()
		}
		s.Dialects = append(s.Dialects, one)
		if label := all.List()[i].Label; label != "" {
			s.Names = append(s.Names, label+"."+s.Domain)
		}
	}
	for _, host := range s.Hosts() {
		if !hostName.MatchString(host) {
			return fmt.Errorf("%q is not a host name: use ASCII only, without a scheme, port or path", host)
		}
	}
	return nil
}

// setupFile is one of the files that "config init" writes.
type setupFile struct {
	name, purpose string
	mode          os.FileMode
	text          string
}

// setupFiles returns the configuration file and the files that accompany it.
func setupFiles(s config.Setup, file string) ([]setupFile, error) {
	absolute, err := filepath.Abs(file)
	if err != nil {
		return nil, err
	}
	dir := filepath.Dir(absolute)
	key, keyFile := rand.Text()+rand.Text(), filepath.Join(dir, "admin.key")
	sum := sha256.Sum256([]byte(key))
	s.KeyHash = hex.EncodeToString(sum[:])
	purpose := "admin key for the dashboard and the command line"
	if absolute != installedConfig {
		purpose += ": export DRAGOMAN_CONFIG=" + absolute
	}
	files := []setupFile{{keyFile, purpose, 0o600, key + "\n"}}
	users, logins := filepath.Join(dir, "users"), false
	for i, d := range s.Dialects {
		if hasPasswordLogin(d.Name) {
			s.Dialects[i].UserFile, logins = users, true
		}
		if d.APIKey != "" {
			s.Dialects[i].SecretFile = filepath.Join(dir, d.Name+".secret")
			files = append(files, setupFile{s.Dialects[i].SecretFile, "secret of the LiveKit API key " + d.APIKey, 0o640, d.Secret + "\n"})
		}
	}
	if !logins {
		s.UserFile = users
	}
	if !fileExists(users) {
		files = append(files, setupFile{users, "user accounts", 0o640, "# One user per line: name:hash Full Name <mail>. Add one with \"dragoman user add\".\n"})
	}
	plain, shared := ", without media on port 443", ", with media on port 443"
	if s.Obstacle == "" {
		shared += " (recommended)"
	} else {
		plain += " (recommended)"
	}
	if name, text := s.ProxyFile(); name != "" {
		files = append(files, setupFile{filepath.Join(dir, name), "for " + s.Proxy + plain, 0o640, text}.forInstalledCaddy())
	}
	for _, name := range s.SharedPortFiles() {
		files = append(files, setupFile{filepath.Join(dir, name), "for " + s.Proxy + shared, 0o640, s.FillSample(name)})
	}
	var text strings.Builder
	err = s.Write(&text)
	return slices.Insert(files, 0, setupFile{file, "the configuration", 0o640, text.String()}), err
}

// writeSetup writes the node's files, and prints the host names and ports that the operator must set up.
func writeSetup(c *cobra.Command, s config.Setup, file string) error {
	for _, path := range []*string{&s.CertFile, &s.KeyFile} { // the node may start in another directory
		if abs, err := filepath.Abs(*path); err == nil && *path != "" {
			*path = abs
		}
	}
	if file == "" {
		return s.Write(c.OutOrStdout())
	}
	files, err := setupFiles(s, file)
	if err != nil {
		return err
	}
	// Write all files or none: a new configuration next to an old key would lock the operator out.
	for _, f := range files {
		if fileExists(f.name) {
			return fmt.Errorf("%s exists, so nothing was written: move it, or choose another directory", f.name)
		}
	}
	for _, f := range files {
		if err := writeNew(f.name, f.mode, nil, func(w io.Writer) error {
			_, err := io.WriteString(w, f.text)
			return err
		}); err != nil {
			return err
		}
	}
	return writeOutput(c, "table", nil, func(t *table) {
		for _, f := range files {
			t.row("written", f.name, f.purpose)
		}
		if shared := s.SharedPortFiles(); s.Obstacle != "" {
			t.row()
			t.row("Install nginx.conf. This nginx cannot carry media on port 443, because " + s.Obstacle)
			t.row(`Guests whose network allows only port 443 then have no audio or video: see "Media on port 443" in docs/reference/network.md.`)
		} else if shared != nil {
			t.row()
			t.row("Install " + strings.Join(shared, " and ") + ", so that guests whose network allows only port 443 have audio and video.")
			t.row("Other sites on this proxy can then no longer listen on port 443 themselves: " + shared[len(shared)-1] + " says what to change.")
		}
		t.row()
		t.row("Room creation: " + doctor.DescribeRoomCreation(s.OpenDialects()) + ".")
		t.row()
		t.row("Host names for DNS and the certificate:", strings.Join(s.Hosts(), " "))
		t.row()
		t.row("PORT", "FOR", "OPEN TO")
		for _, p := range s.Ports() {
			t.row(p.Port, p.What, p.To)
		}
	})
}

// writeNew creates a file that must not exist yet, or writes to stdout if name is empty. Files that the node reads
// are group-readable, because a package gives their directory the service's group.
func writeNew(name string, mode os.FileMode, stdout io.Writer, write func(io.Writer) error) error {
	if name == "" {
		return write(stdout)
	}
	var b bytes.Buffer
	if err := write(&b); err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil { // the service's user must enter it
		return err
	}
	f, err := os.OpenFile(name, os.O_CREATE|os.O_EXCL|os.O_WRONLY, mode)
	if err != nil {
		return err
	}
	_, err = f.Write(b.Bytes())
	return errors.Join(err, f.Close())
}

func fileExists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

func hasPasswordLogin(dialect string) bool {
	found, err := findDialects(dialect)
	return err == nil && found[0].Policy(dialects.Env{Config: func(any) error { return nil }}).Accounts != nil
}
