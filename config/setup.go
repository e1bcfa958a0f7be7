package config

import (
	"embed"
	"fmt"
	"io"
	"slices"
	"strings"
)

// Setup holds the site-specific values from which "config init" generates a configuration.
type Setup struct {
	Domain            string         // host name at which clients reach the node
	Proxy             string         // one of Proxies, which terminates TLS; empty if the node does
	CertFile, KeyFile string         // used if the node terminates TLS without ACME
	ACME              bool           // obtain the certificate automatically
	ACMEMail          string         // contact address for the CA; may be empty
	Dialects          []SetupDialect // enabled dialects; empty means only the lobby
	Names             []string       // host names of the node in addition to the dialects' hosts
	Address           string         // advertised media address; empty means the host's own
	DataDir           string
	Languages         []string // of notices; may be empty
	KeyHash           string   // hash of an admin API key; may be empty
	UserFile          string   // for the lobby, if no dialect has one; may be empty
	// Obstacle is why the proxy cannot carry media on port 443; may be empty.
	Obstacle string
}

// SetupDialect is an enabled dialect, with an optional host name of its own.
type SetupDialect struct {
	Name, Host string
	UserFile   string // for a dialect whose clients log in with a password; may be empty
	Domain     string // for a dialect that writes calendar entries; may be empty
	// Create is the value of the key create, for a dialect in which any client can create rooms; may be nil.
	Create *bool

	// APIKey is the name of a key for a dialect whose clients have signed tokens; may be empty. Its secret is in
	// SecretFile or, if that is empty, in Secret.
	APIKey, Secret, SecretFile string
}

// proxySamples are written out unchanged, except for the host names.
//
//go:embed deploy/nginx.conf deploy/Caddyfile deploy/haproxy.cfg deploy/*-443*
var proxySamples embed.FS

// sampleName is the host name in all samples.
const sampleName = "meet.example.org"

// Proxies returns the reverse proxies for which a sample configuration exists.
func Proxies() []string { return []string{"nginx", "caddy", "haproxy"} }

// Hosts returns all host names that must resolve to the node.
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

// ProxyFile returns the file name and the content of the reverse proxy's configuration.
func (s Setup) ProxyFile() (name, text string) {
	name = map[string]string{"nginx": "nginx.conf", "caddy": "Caddyfile", "haproxy": "haproxy.cfg"}[s.Proxy]
	return name, s.FillSample(name)
}

// SharedPortFiles returns the names of the samples that replace ProxyFile to carry media on the proxy's port 443.
func (s Setup) SharedPortFiles() []string {
	return map[string][]string{"nginx": {"nginx-443.conf", "nginx-443-stream.conf"}, "haproxy": {"haproxy-443.cfg"}}[s.Proxy]
}

// sharesPort reports whether port 443 carries media. TURN over plain TCP would then only cost allocations.
func (s Setup) sharesPort() bool {
	return s.Proxy == "" || s.SharedPortFiles() != nil && s.Obstacle == ""
}

// FillSample returns a reverse proxy's sample with the site's host names, or "" for an unknown name.
func (s Setup) FillSample(name string) string {
	text, _ := proxySamples.ReadFile("deploy/" + name)
	return strings.NewReplacer(
		"server_name "+sampleName, "server_name "+strings.Join(s.Hosts(), " "),
		"\n"+sampleName+" {", "\n"+strings.Join(s.Hosts(), ", ")+" {",
		sampleName, s.Domain,
	).Replace(string(text))
}

// Write writes a commented configuration with only the keys that differ from the defaults.
func (s Setup) Write(w io.Writer) error {
	var b strings.Builder
	fmt.Fprintf(&b, "# Dragoman at %s. All other keys keep their defaults: see dragoman.yaml(5), or \"dragoman config docs\".\n\nhttp:\n", s.Domain)
	switch {
	case s.Proxy != "":
		fmt.Fprintf(&b, "  listen: 127.0.0.1:8080 # %s forwards to this address\n  public_url: https://%s\n  trusted_proxies: [127.0.0.1]\n  proxy_header: X-Forwarded-For\n", s.Proxy, s.Domain)
		if s.sharesPort() {
			fmt.Fprintf(&b, "  media_port: 443 # needs %s\n", strings.Join(s.SharedPortFiles(), " and "))
		}
		if s.Proxy == "nginx" && s.sharesPort() {
			b.WriteString("  return_to: 127.0.0.1:8443 # for HTTPS that nginx cannot tell from TURN\n")
		}
	case s.ACME:
		fmt.Fprintf(&b, "  listen: \":443\"\n  public_url: https://%s\n\ntls:\n  mode: acme # uses Let's Encrypt and accepts its terms\n  acme:\n    names: [%s]\n    mail: %q\n", s.Domain, strings.Join(s.Hosts(), ", "), s.ACMEMail)
	default:
		fmt.Fprintf(&b, "  listen: \":443\"\n  public_url: https://%s\n\ntls:\n  mode: files # reloaded when they change\n  cert_file: %q\n  key_file: %q\n", s.Domain, s.CertFile, s.KeyFile)
	}
	b.WriteString("\nmedia:\n  udp: \":7000\"\n  tcp: \":7000\"\n")
	if s.Address != "" {
		fmt.Fprintf(&b, "  advertise: [%q] # clients send media to this address\n", s.Address)
	} else {
		b.WriteString("  # Behind NAT or in a cloud, set the host's public address:\n  # advertise: [192.0.2.1]\n")
	}
	b.WriteString("  turn: # for clients behind restrictive firewalls\n    udp: \":3478\"\n")
	if !s.sharesPort() {
		b.WriteString("    tcp: \":3478\"\n")
	}
	if s.DataDir != "" {
		fmt.Fprintf(&b, "\ndata_dir: %q\n", s.DataDir)
	}
	if len(s.Languages) > 0 {
		fmt.Fprintf(&b, "\nlanguages: [%s] # of notices; a client that requests none of them gets the first\n", strings.Join(s.Languages, ", "))
	}
	b.WriteString("\nhistory: # stores each participant's name and call quality, which is personal data\n  retention: 14d # 0 turns it off\n")
	if s.KeyHash != "" {
		fmt.Fprintf(&b, "\nadmin: # dashboard and API, on loopback only\n  keys:\n    - name: admin\n      hash: %s\n", s.KeyHash)
	}
	b.WriteString("\nlobby:\n  sign_in: true # every account can host meetings\n")
	if s.UserFile != "" {
		fmt.Fprintf(&b, "  user_file: %q # accounts of hosts\n", s.UserFile)
	}
	s.writeDialects(&b)
	_, err := io.WriteString(w, b.String())
	return err
}

func (s Setup) writeDialects(b *strings.Builder) {
	if len(s.Dialects) > 0 {
		b.WriteString("\ndialects: # unlisted dialects are disabled; deleting this key enables all\n")
	} else {
		b.WriteString("\ndialects: [] # only the lobby; deleting this key enables all dialects, and lets visitors create rooms\n")
	}
	for _, d := range s.Dialects {
		d.write(b)
	}
}

// OpenDialects returns the names of the dialects through which visitors without an account can create rooms.
func (s Setup) OpenDialects() (names []string) {
	for _, d := range s.Dialects {
		if d.Create != nil && *d.Create {
			names = append(names, d.Name)
		}
	}
	return names
}

func (d SetupDialect) write(b *strings.Builder) {
	fmt.Fprintf(b, "  - name: %s\n", d.Name)
	if d.Host != "" {
		fmt.Fprintf(b, "    hosts: [%q]\n", d.Host)
	}
	if d.UserFile != "" {
		fmt.Fprintf(b, "    user_file: %q\n", d.UserFile)
	}
	if d.Domain != "" {
		fmt.Fprintf(b, "    domain: %q # part of calendar entry IDs: never change it\n", d.Domain)
	}
	if d.Create != nil && *d.Create { // an explicit true would open a closed Spreed site that is added later
		b.WriteString("    # create: false # keeps clients without an account from creating rooms\n")
	} else if d.Create != nil {
		b.WriteString("    create: false # whether clients without an account can create rooms\n")
	}
	if d.APIKey == "" {
		return
	}
	fmt.Fprintf(b, "    keys: # applications sign tokens with these; see also \"dragoman token %s\"\n      - key: %s\n", d.Name, d.APIKey)
	if d.SecretFile != "" {
		fmt.Fprintf(b, "        secret_file: %q\n", d.SecretFile)
	} else {
		fmt.Fprintf(b, "        secret: %q\n", d.Secret)
	}
}

// FirewallRule is a port that the node needs, with its purpose and the hosts that must reach it.
type FirewallRule struct{ Port, What, To string }

// Ports lists the ports to open in the firewall, and those that are used only locally.
func (s Setup) Ports() []FirewallRule {
	web := FirewallRule{"443/tcp", "web pages and signalling", "all clients"}
	if s.sharesPort() {
		web.What = "web pages, signalling, and media if the other ports are blocked"
	}
	all := []FirewallRule{web}
	if s.Proxy != "" {
		all = []FirewallRule{{web.Port, web.What + ", through " + s.Proxy, web.To}, {"80/tcp", "redirect to 443 and ACME challenges, through " + s.Proxy, web.To}}
	}
	all = append(all,
		FirewallRule{"7000/udp", "audio and video", web.To}, FirewallRule{"7000/tcp", "audio and video if UDP is blocked", web.To},
		FirewallRule{"3478/udp", "TURN", web.To})
	if !s.sharesPort() {
		all = append(all, FirewallRule{"3478/tcp", "TURN", web.To})
	}
	if inner := map[string]string{"nginx": "8443-8444/tcp", "haproxy": "8443/tcp"}[s.Proxy]; inner != "" && s.sharesPort() {
		all = append(all, FirewallRule{inner, "used by " + s.Proxy + " to share port 443", "this host"})
	}
	if s.Proxy != "" {
		all = append(all, FirewallRule{"8080/tcp", "upstream of " + s.Proxy, "this host"})
	}
	return append(all, FirewallRule{"9090/tcp", "dashboard, admin API and metrics", "this host"})
}
