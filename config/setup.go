package config

import (
	_ "embed"
	"fmt"
	"io"
	"slices"
	"strings"
)

// Setup is what nobody can guess of a node: of it, its first configuration is made.
type Setup struct {
	Domain            string         // under which clients reach the node
	Proxy             string         // one of Proxies, which has the certificate; empty: the node has it
	CertFile, KeyFile string         // the certificate, where the node has it
	ACME              bool           // the node gets its certificate by itself
	ACMEMail          string         // the contact for the certificate authority; may be empty
	Dialects          []SetupDialect // that are spoken; none: all
	Names             []string       // further ones that lead to the node, besides those of dialects
	Address           string         // by which clients send media; empty: the machine's own
	DataDir           string
	KeyHash           string // of a key for the admin API; empty: none
}

// SetupDialect is a dialect that a node speaks, and a host name of its own, if it has one.
type SetupDialect struct {
	Name, Host string
	UserFile   string // for a dialect whose clients log in with a password; empty: none
	Domain     string // for a dialect that writes calendar entries; empty: none
}

// The samples for reverse proxies are what is written for an operator, but for the names.
var (
	//go:embed deploy/nginx.conf
	nginxSample string
	//go:embed deploy/Caddyfile
	caddySample string
	//go:embed deploy/haproxy.cfg
	haproxySample string
)

// sampleName is the host name in all samples.
const sampleName = "meet.example.org"

// Proxies are the reverse proxies for which there is a configuration.
func Proxies() []string { return []string{"nginx", "caddy", "haproxy"} }

// Hosts are all host names that lead to the node.
func (s Setup) Hosts() []string {
	all := []string{s.Domain}
	for _, d := range s.Dialects {
		if d.Host != "" && !slices.Contains(all, d.Host) {
			all = append(all, d.Host)
		}
	}
	for _, name := range s.Names {
		if !slices.Contains(all, name) {
			all = append(all, name)
		}
	}
	return all
}

// ProxyFile returns the configuration of the reverse proxy, and what such a file is called.
func (s Setup) ProxyFile() (name, text string) {
	all := s.Hosts()
	switch s.Proxy {
	case "nginx":
		return "nginx.conf", strings.NewReplacer("server_name "+sampleName, "server_name "+strings.Join(all, " "), sampleName, s.Domain).Replace(nginxSample)
	case "caddy":
		return "Caddyfile", strings.NewReplacer("\n"+sampleName+" {", "\n"+strings.Join(all, ", ")+" {", sampleName, s.Domain).Replace(caddySample)
	case "haproxy":
		return "haproxy.cfg", strings.ReplaceAll(haproxySample, sampleName, s.Domain)
	}
	return "", ""
}

// Write writes the configuration: what differs from the defaults, with the reason.
func (s Setup) Write(w io.Writer) error {
	var b strings.Builder
	fmt.Fprintf(&b, "# Dragoman at %s. All other keys keep their defaults: see dragoman.yaml(5), or \"dragoman config docs\".\n\nhttp:\n", s.Domain)
	switch {
	case s.Proxy != "":
		fmt.Fprintf(&b, "  listen: 127.0.0.1:8080 # where %s asks\n  public_url: https://%s\n  trusted_proxies: [127.0.0.1]\n  proxy_header: X-Forwarded-For\n", s.Proxy, s.Domain)
	case s.ACME:
		fmt.Fprintf(&b, "  listen: \":443\"\n  public_url: https://%s\n\ntls:\n  mode: acme # from Let's Encrypt, whose terms this accepts\n  acme:\n    names: [%s]\n    mail: %q\n", s.Domain, strings.Join(s.Hosts(), ", "), s.ACMEMail)
	default:
		fmt.Fprintf(&b, "  listen: \":443\"\n  public_url: https://%s\n\ntls:\n  mode: files # read again when they change\n  cert_file: %q\n  key_file: %q\n", s.Domain, s.CertFile, s.KeyFile)
	}
	b.WriteString("\nmedia:\n  udp: \":7000\"\n  tcp: \":7000\"\n")
	if s.Address != "" {
		fmt.Fprintf(&b, "  advertise: [%q] # where clients send sound and pictures\n", s.Address)
	} else {
		b.WriteString("  # Where the machine has another address for clients than its own, behind a router or in a cloud:\n  # advertise: [192.0.2.1]\n")
	}
	b.WriteString("  turn: # for clients that get out by one port only\n    udp: \":3478\"\n    tcp: \":3478\"\n")
	if s.DataDir != "" {
		fmt.Fprintf(&b, "\ndata_dir: %q\n", s.DataDir)
	}
	if s.KeyHash != "" {
		fmt.Fprintf(&b, "\nadmin: # dashboard and API, on this machine only\n  keys:\n    - name: admin\n      hash: %s\n", s.KeyHash)
	}
	if len(s.Dialects) > 0 {
		b.WriteString("\ndialects: # others are switched off\n")
	}
	for _, d := range s.Dialects {
		fmt.Fprintf(&b, "  - name: %s\n", d.Name)
		if d.Host != "" {
			fmt.Fprintf(&b, "    hosts: [%q]\n", d.Host)
		}
		if d.UserFile != "" {
			fmt.Fprintf(&b, "    user_file: %q\n", d.UserFile)
		}
		if d.Domain != "" {
			fmt.Fprintf(&b, "    domain: %q # part of the ids of calendar entries: never change it\n", d.Domain)
		}
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// FirewallRule is a port that has to be open for the node, and to whom.
type FirewallRule struct{ Port, What, To string }

// Ports lists the ports to open, and those that are taken on the machine.
func (s Setup) Ports() []FirewallRule {
	web := FirewallRule{"443/tcp", "pages and signalling", "everybody"}
	all := []FirewallRule{web}
	if s.Proxy != "" {
		all = []FirewallRule{{web.Port, web.What + ", by " + s.Proxy, web.To}, {"80/tcp", "leads to 443, and for certificates, by " + s.Proxy, web.To}}
	}
	all = append(all,
		FirewallRule{"7000/udp", "sound and pictures", web.To}, FirewallRule{"7000/tcp", "the same where UDP is blocked", web.To},
		FirewallRule{"3478/udp", "TURN", web.To}, FirewallRule{"3478/tcp", "TURN", web.To})
	if s.Proxy != "" {
		all = append(all, FirewallRule{"8080/tcp", "what " + s.Proxy + " asks", "this machine"})
	}
	return append(all, FirewallRule{"9090/tcp", "dashboard, admin API and metrics", "this machine"})
}
