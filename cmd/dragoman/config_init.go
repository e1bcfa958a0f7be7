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

	"dragoman/config"
	"dragoman/dialects/all"
	"dragoman/dialects/asn"
	"dragoman/dialects/nkmedia"
)

func configInit() *cobra.Command {
	var (
		s        config.Setup
		dialects []string
		ask      bool
	)
	c := &cobra.Command{
		Use: "init [FILE]", Short: "Write a configuration file", Args: cobra.MaximumNArgs(1),
		Long: "Writes a configuration file to FILE or to standard output: without further options one with\n" +
			"every key, its default and its comment; with --domain a short one for a node behind a reverse\n" +
			"proxy, or with a certificate of its own. The proxy's file, an admin key and a user file\n" +
			"are written beside FILE, and the ports to open are listed. On a terminal it asks for what it is\n" +
			"not told. Files that exist are left alone.",
		Example: "  dragoman config init dragoman.yaml --domain meet.example.org --proxy nginx --dialect ahoy=uc.example.org --dialect k3k",
	}
	f := c.Flags()
	f.StringVar(&s.Domain, "domain", "", "the name under which clients reach the node")
	f.StringVar(&s.Proxy, "proxy", "", "the reverse proxy that has the certificate: "+strings.Join(config.Proxies(), ", "))
	f.BoolVar(&s.ACME, "acme", false, "without a proxy: get the certificate from Let's Encrypt, and accept its terms")
	f.StringVar(&s.ACMEMail, "acme-mail", "", "with --acme: the contact for the certificate authority")
	f.StringVar(&s.CertFile, "cert-file", "", "without a proxy: the certificate with its chain")
	f.StringVar(&s.KeyFile, "key-file", "", "without a proxy: the key of the certificate")
	f.StringArrayVar(&dialects, "dialect", nil, "a dialect to speak, or NAME=HOST with a host name of its own; may be repeated. None: all")
	f.StringVar(&s.Address, "address", "", "the address to which clients send media, where the machine has another one")
	f.StringVar(&s.DataDir, "data-dir", "/var/lib/dragoman", "where the node keeps what outlives it")
	f.BoolVar(&ask, "ask", false, "ask for what is not told, also where input is no terminal")
	_ = c.RegisterFlagCompletionFunc("proxy", cobra.FixedCompletions(config.Proxies(), cobra.ShellCompDirectiveNoFileComp)) // the flag is there
	c.RunE = func(c *cobra.Command, args []string) error {
		file := ""
		if len(args) > 0 {
			file = args[0]
		}
		in, terminal := c.InOrStdin().(*os.File)
		if ask || s.Domain == "" && file != "" && terminal && isTerminal(in) {
			if err := askSetup(&s, &dialects, c.InOrStdin(), c.OutOrStdout()); err != nil {
				return err
			}
		}
		if s.Domain == "" {
			if slices.ContainsFunc([]string{"proxy", "acme", "acme-mail", "cert-file", "key-file", "dialect", "address", "data-dir"}, f.Changed) {
				return usageError{errors.New("these options need --domain")}
			}
			return writeNew(file, 0o640, c.OutOrStdout(), func(w io.Writer) error { return config.WriteSample(w, sections()) })
		}
		if err := errors.Join(checkCertificateSource(s), addDialects(&s, dialects)); err != nil {
			return usageError{err}
		}
		return setUp(c, s, file)
	}
	return c
}

// questions asks on a terminal for what is missing. An empty answer takes what stands in brackets.
type questions struct {
	in  *bufio.Reader
	out io.Writer
}

func (q questions) ask(to *string, text, usual string) error {
	if *to != "" {
		return nil
	}
	if usual != "" {
		text += " [" + usual + "]"
	}
	if _, err := fmt.Fprint(q.out, text+": "); err != nil {
		return err
	}
	line, err := q.in.ReadString('\n')
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	*to = cmp.Or(strings.TrimSpace(line), usual)
	return nil
}

// askCertificate asks where the certificate comes from, unless a flag has said so.
func (q questions) askCertificate(s *config.Setup) error {
	source := s.Proxy
	if s.ACME {
		source = "acme"
	} else if s.CertFile != "" {
		source = "files"
	}
	if err := q.ask(&source, "Who has the certificate: "+strings.Join(config.Proxies(), ", ")+", or the node itself, by acme or from files", "nginx"); err != nil {
		return err
	}
	switch source = strings.ToLower(source); source {
	case "acme":
		s.ACME = true
		return q.ask(&s.ACMEMail, "Mail address for Let's Encrypt, whose terms this accepts; may be empty", "")
	case "files", "none":
		return errors.Join(q.ask(&s.CertFile, "File with the certificate and its chain", ""), q.ask(&s.KeyFile, "File with its key", ""))
	}
	s.Proxy = source
	return nil
}

// askSetup asks for what nobody can guess. No domain: nothing more is asked.
func askSetup(s *config.Setup, dialects *[]string, in io.Reader, out io.Writer) error {
	q := questions{bufio.NewReader(in), out}
	if err := q.ask(&s.Domain, "Name under which clients reach the node, like meet.example.org; empty for a file with all defaults", ""); err != nil || s.Domain == "" {
		return err
	}
	if err := q.askCertificate(s); err != nil {
		return err
	}
	if len(*dialects) > 0 {
		return nil
	}
	var all string
	err := q.ask(&all, "Dialects, separated by blanks; NAME=HOST gives one a host name of its own, as its old server had", "all")
	if all != "all" {
		*dialects = strings.Fields(strings.ReplaceAll(all, ",", " "))
	}
	return err
}

// checkCertificateSource demands exactly one of proxy, ACME and files.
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
		return errors.New("who has the certificate? Give one of --proxy, --acme, or --cert-file with --key-file")
	case s.ACMEMail != "" && !s.ACME:
		return errors.New("--acme-mail needs --acme")
	}
	return nil
}

// hostName is strict because names go unquoted into the proxy's file.
var hostName = regexp.MustCompile(`^\w([\w.-]*\w)?$`)

// addDialects adds the dialects given as NAME or NAME=HOST, or all for none, with the names
// that their clients derive from the domain.
func addDialects(s *config.Setup, dialects []string) error {
	var names []string
	for _, e := range all.List() {
		names = append(names, e.New().Name())
	}
	if len(dialects) == 0 {
		dialects = names
	}
	for _, d := range dialects {
		name, host, _ := strings.Cut(d, "=")
		i := slices.Index(names, name)
		if i < 0 {
			return fmt.Errorf("there is no dialect %q: choose from %s", name, strings.Join(names, ", "))
		}
		if slices.ContainsFunc(s.Dialects, func(d config.SetupDialect) bool { return d.Name == name }) {
			return fmt.Errorf("--dialect %s is given twice: add further names to its hosts in the file", name)
		}
		one := config.SetupDialect{Name: name, Host: host}
		if name == asn.Name {
			one.Domain = s.Domain
		}
		s.Dialects = append(s.Dialects, one)
		if label := all.List()[i].Label; label != "" {
			s.Names = append(s.Names, label+"."+s.Domain)
		}
	}
	for _, host := range s.Hosts() {
		if !hostName.MatchString(host) {
			return fmt.Errorf("%q is not a host name: ASCII only, and no scheme, port or path", host)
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

// setupFiles returns the configuration and the files that go beside it.
func setupFiles(s config.Setup, file string) ([]setupFile, error) {
	dir, err := filepath.Abs(filepath.Dir(file))
	if err != nil {
		return nil, err
	}
	key, keyFile := rand.Text()+rand.Text(), filepath.Join(dir, "admin.key")
	sum := sha256.Sum256([]byte(key))
	s.KeyHash = hex.EncodeToString(sum[:])
	files := []setupFile{{keyFile, "for the dashboard, and for commands: export DRAGOMAN_ADMIN_KEY_FILE=" + keyFile, 0o600, key + "\n"}}
	users, logins := filepath.Join(dir, "users"), false
	for i, d := range s.Dialects {
		if d.Name == asn.Name || d.Name == nkmedia.Name {
			s.Dialects[i].UserFile, logins = users, true
		}
	}
	if logins && !isThere(users) {
		files = append(files, setupFile{users, "who may log in", 0o640, "# One user a line: name:hash Full Name <mail>. \"dragoman token hash\" makes the hash.\n"})
	}
	if name, text := s.ProxyFile(); name != "" {
		files = append(files, setupFile{filepath.Join(dir, name), "for " + s.Proxy, 0o640, text})
	}
	var text strings.Builder
	err = s.Write(&text)
	return slices.Insert(files, 0, setupFile{file, "the configuration", 0o640, text.String()}), err
}

// setUp writes the files of a node, and says what else there is to do.
func setUp(c *cobra.Command, s config.Setup, file string) error {
	if file == "" {
		return s.Write(c.OutOrStdout())
	}
	files, err := setupFiles(s, file)
	if err != nil {
		return err
	}
	// All or none: a new configuration beside an old key would lock the operator out.
	for _, f := range files {
		if isThere(f.name) {
			return fmt.Errorf("%s exists, so nothing was written: move it away, or choose another directory", f.name)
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
	return show(c, "table", nil, func(t *table) {
		for _, f := range files {
			t.row("written", f.name, f.purpose)
		}
		t.row()
		t.row("DNS and the certificate need these names:", strings.Join(s.Hosts(), " "))
		t.row()
		t.row("PORT", "FOR", "OPEN TO")
		for _, p := range s.Ports() {
			t.row(p.Port, p.What, p.To)
		}
	})
}

// writeNew writes a file that is not there yet; no name: to standard output. What the node
// reads, its group may read: that of the directory, where a package has made one for it.
func writeNew(name string, mode os.FileMode, stdout io.Writer, write func(io.Writer) error) error {
	if name == "" {
		return write(stdout)
	}
	var b bytes.Buffer
	if err := write(&b); err != nil {
		return err
	}
	f, err := os.OpenFile(name, os.O_CREATE|os.O_EXCL|os.O_WRONLY, mode)
	if err != nil {
		return err
	}
	_, err = f.Write(b.Bytes())
	return errors.Join(err, f.Close())
}
