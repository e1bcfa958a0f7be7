package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"dragoman/bridge"
	"dragoman/bridge/gate"
	"dragoman/bridge/notify"
	"dragoman/cmd/ctl"
	"dragoman/cmd/serve"
	"dragoman/config"
	"dragoman/dialects"
	"dragoman/dialects/asn"
	"dragoman/dialects/nkmedia"
)

// finding is one result of a check.
type finding struct {
	What   string `json:"what"`
	Grade  string `json:"grade"` // ok, warn, fail
	Text   string `json:"text"`
	Advice string `json:"advice,omitempty"`
}

// checkup is the input of the checks.
type checkup struct {
	cfg          config.Config
	raw          map[string]string // plain TCP listen addresses, by key
	running      bool              // a node with this configuration is running
	now          time.Time
	systemd      bool              // the host runs systemd
	notifies     bool              // the node's unit has Type=notify
	admin        string            // base URL of the admin listener
	files        map[string]string // files that the configuration refers to, by key; "" is the configuration file
	inlineSecret bool              // the configuration file contains a secret
	kernel       string            // directory of the kernel's settings, normally /proc/sys
}

// publicEndpoints describes how clients reach the shared listener.
func (p *checkup) publicEndpoints() dialects.PublicEndpoints {
	o := dialects.PublicEndpoints{TLS: p.cfg.TLS.Mode != "off", Bound: func() (shared, own string) { return p.cfg.HTTP.Listen, "" }}
	if u, err := url.Parse(p.cfg.HTTP.PublicURL); err == nil && u.Host != "" {
		o.Public = u
	}
	return o
}

// checks returns the checks in the order in which they run.
func checks() []func(context.Context, *checkup) []finding {
	return []func(context.Context, *checkup) []finding{
		checkNode, checkPorts, checkAddresses, checkClients, checkCertificate, checkSecrets, checkProxy, checkClock, checkSystem, checkStop,
		checkData, checkDependencies, checkCluster, checkLiveKit, checkLogins, checkMeetings, checkMail,
	}
}

func doctorCommand() *cobra.Command {
	var output string
	c := &cobra.Command{
		Use: "doctor", Short: "Diagnose the configuration, network and dependencies of a node", Args: cobra.NoArgs,
		Long: "Checks whether a node with this configuration works on this host, and suggests fixes. The node\n" +
			"need not be running. It connects through http.public_url as a client would, probes every advertised\n" +
			"media and TURN address, and contacts the database, identity provider, mail server, cluster seeds\n" +
			"and LiveKit servers. It also checks the certificate, secret files, clock and system limits.",
	}
	src := sourceFlags(c)
	outputFlag(c, &output)
	c.RunE = func(c *cobra.Command, _ []string) error {
		loaded, err := src.load()
		if err != nil {
			return err
		}
		raw, err := serve.RawListeners(loaded.Config)
		if err != nil {
			return loaded.Explain(err)
		}
		p := &checkup{
			cfg: loaded.Config, raw: raw, now: time.Now(), systemd: fileExists("/run/systemd/system"),
			files: loaded.Files(), inlineSecret: loaded.HasInlineSecret(), kernel: "/proc/sys", notifies: unitNotifies("/"),
		}
		found := []finding{{What: "configuration", Grade: "ok", Text: "is valid"}}
		for _, check := range checks() {
			found = append(found, check(c.Context(), p)...)
		}
		failed := 0
		for _, f := range found {
			if f.Grade == "fail" {
				failed++
			}
		}
		err = writeOutput(c, output, found, func(t *table) {
			for _, f := range found {
				t.row(f.Grade, f.What, f.Text)
				if f.Advice != "" {
					t.row("", "", "→ "+f.Advice)
				}
			}
		})
		if err == nil && failed > 0 {
			err = fmt.Errorf("%d of %d checks failed", failed, len(found))
		}
		return err
	}
	return c
}

func checkNode(ctx context.Context, p *checkup) []finding {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	p.admin = "http://" + dialects.Reachable(p.cfg.Admin.Listen)
	client := &ctl.Client{Base: p.admin}
	if err := client.Health(ctx, "livez"); err != nil {
		return []finding{{"node", "ok", "not running", ""}}
	}
	p.running = true
	if err := client.Health(ctx, "readyz"); err != nil {
		return []finding{{"node", "warn", "running, but not ready for new clients: " + err.Error(), ""}}
	}
	return []finding{{"node", "ok", "running and ready", ""}}
}

// checkPorts checks that every listen address can be bound, unless the node is running.
func checkPorts(ctx context.Context, p *checkup) []finding {
	if p.running {
		return nil
	}
	type place struct{ what, network, address string }
	places := []place{
		{"http.listen", "tcp", p.cfg.HTTP.Listen},
		{"admin.listen", "tcp", p.cfg.Admin.Listen},
		{"media.udp", "udp", p.cfg.Media.UDP},
		{"media.tcp", "tcp", p.cfg.Media.TCP},
		{"media.turn.udp", "udp", p.cfg.Media.TURN.UDP},
		{"media.turn.tcp", "tcp", p.cfg.Media.TURN.TCP},
		{"media.turn.tls", "tcp", p.cfg.Media.TURN.TLS},
	}
	if p.cfg.Cluster.Enabled() {
		places = append(places,
			place{"cluster.bind", "tcp", p.cfg.Cluster.Bind}, place{"cluster.bind", "udp", p.cfg.Cluster.Bind},
			place{"cluster.link.listen", "tcp", p.cfg.Cluster.Link.Listen})
	}
	for _, d := range p.cfg.Dialects {
		if d.Enabled && d.Listen != "" {
			places = append(places, place{"dialects." + d.Name + ".listen", "tcp", d.Listen})
		}
	}
	for _, key := range slices.Sorted(maps.Keys(p.raw)) {
		places = append(places, place{key, "tcp", p.raw[key]})
	}
	var found []finding
	for _, at := range places {
		if at.address == "" {
			continue
		}
		if err := tryListen(ctx, at.network, at.address); err != nil {
			found = append(found, finding{
				at.what, "fail", fmt.Sprintf("cannot listen on %s %s: %v", at.network, at.address, err),
				"stop the process that uses the port, or choose another with " + config.EnvName(at.what) + " or --" + config.FlagName(at.what),
			})
			continue
		}
		found = append(found, finding{at.what, "ok", at.network + " " + at.address + " is free", ""})
	}
	return found
}

func tryListen(ctx context.Context, network, address string) error {
	var l net.ListenConfig
	if network == "udp" {
		c, err := l.ListenPacket(ctx, network, address)
		if err != nil {
			return err
		}
		return c.Close()
	}
	c, err := l.Listen(ctx, network, address)
	if err != nil {
		return err
	}
	return c.Close()
}

// checkAddresses reports the media addresses that are advertised to clients.
func checkAddresses(_ context.Context, p *checkup) []finding {
	const what = "media address"
	if len(p.cfg.Media.Advertise) > 0 {
		return []finding{{what, "ok", "advertising " + strings.Join(p.cfg.Media.Advertise, ", "), ""}}
	}
	host, _, err := net.SplitHostPort(p.cfg.Media.UDP)
	if err != nil {
		return nil // already reported by validation
	}
	told := []netip.Addr{}
	if ip, err := netip.ParseAddr(host); err == nil && !ip.IsUnspecified() {
		told = append(told, ip)
	} else {
		told = localAddrs()
	}
	var names []string
	public, loopback := false, true
	for _, a := range told {
		names = append(names, a.String())
		public = public || a.IsGlobalUnicast() && !a.IsPrivate()
		loopback = loopback && a.IsLoopback()
	}
	text := "advertising " + strings.Join(names, ", ")
	switch {
	case len(told) == 0:
		return []finding{{what, "fail", "this host has only loopback addresses", "connect it to a network, or set media.advertise"}}
	case loopback && p.cfg.Dev:
		return []finding{{what, "ok", text + ": reachable from this host only", ""}}
	case loopback:
		return []finding{{what, "fail", text + ": clients on other hosts get no audio or video", "set media.udp to :7000"}}
	case !public:
		return []finding{{what, "warn", text + ": private addresses only", "if clients connect from other networks, set media.advertise to the public address"}}
	}
	return []finding{{what, "ok", text, ""}}
}

// localAddrs returns this host's addresses, except loopback and link-local ones.
func localAddrs() []netip.Addr {
	addrs, err := net.InterfaceAddrs()
	if err != nil {
		return nil
	}
	var out []netip.Addr
	for _, a := range addrs {
		if p, err := netip.ParsePrefix(a.String()); err == nil && !p.Addr().IsLoopback() && !p.Addr().IsLinkLocalUnicast() {
			out = append(out, p.Addr())
		}
	}
	return out
}

func checkProxy(_ context.Context, p *checkup) []finding {
	u, err := url.Parse(p.cfg.HTTP.PublicURL)
	if p.cfg.Dev || err != nil {
		return nil
	}
	behind := u.Scheme == "https" && p.cfg.TLS.Mode == "off"
	switch {
	case p.cfg.HTTP.PublicURL == "" && p.cfg.TLS.Mode == "off":
		return []finding{{"https", "warn", "HTTPS is not configured: browsers allow camera and microphone access only over HTTPS", "set tls.mode, or use a reverse proxy and set http.public_url"}}
	case behind && len(p.cfg.HTTP.TrustedProxies) == 0:
		return []finding{{
			"reverse proxy", "warn", "all clients appear to have the proxy's address, so one client's failed logins rate-limit all of them",
			"set http.trusted_proxies to the proxy's address, and make the proxy send X-Forwarded-For and X-Forwarded-Proto",
		}}
	case behind:
		return []finding{{"reverse proxy", "ok", strings.Join(p.cfg.HTTP.TrustedProxies, ", ") + " is trusted to report client addresses", ""}}
	}
	return nil
}

func checkData(_ context.Context, p *checkup) []finding {
	const what = "data directory"
	if p.cfg.DataDir == "" {
		if p.cfg.Dev {
			return nil
		}
		return []finding{{what, "warn", "not set: clients' IDs and tokens become invalid at every restart", "set data_dir"}}
	}
	f, err := os.CreateTemp(p.cfg.DataDir, ".doctor-*")
	if err != nil {
		return []finding{{what, "fail", err.Error(), "make " + filepath.Clean(p.cfg.DataDir) + " writable for the user that runs the node"}}
	}
	_ = f.Close()
	_ = os.Remove(f.Name())
	return []finding{{what, "ok", p.cfg.DataDir + " is writable", ""}}
}

// checkDependencies contacts the database and the identity provider.
func checkDependencies(ctx context.Context, p *checkup) []finding {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	database, issuer := serve.Ping(ctx, p.cfg)
	var found []finding
	switch {
	case database != nil:
		found = append(found, finding{"store.url", "fail", errorCause(database), "start the database, or correct store.url: the user and the database must exist, and the password must match"})
	case p.cfg.Store.URL != "":
		found = append(found, finding{"store.url", "ok", "the database is reachable", ""})
	}
	switch {
	case issuer != nil:
		found = append(found, finding{
			"oidc.issuer", "fail", p.cfg.OIDC.Issuer + ": " + errorCause(issuer),
			"the provider must serve /.well-known/openid-configuration under this URL, and report exactly this URL as its issuer",
		})
	case p.cfg.OIDC.Issuer != "":
		found = append(found, finding{"oidc.issuer", "ok", p.cfg.OIDC.Issuer + " is reachable", ""})
		found = append(found, checkIssuersClock(ctx, p)...)
	case !p.cfg.Dev:
		found = append(found, finding{"oidc.issuer", "warn", "not set: k3k clients can join only as guests", "set oidc.issuer and oidc.client_ids"})
	}
	return found
}

// checkIssuersClock compares the local clock with the identity provider's, because tokens have a validity period.
func checkIssuersClock(ctx context.Context, p *checkup) []finding {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, strings.TrimSuffix(p.cfg.OIDC.Issuer, "/")+"/.well-known/openid-configuration", http.NoBody)
	if err != nil {
		return nil
	}
	answer, err := (&http.Client{Transport: &http.Transport{Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true}}).Do(r)
	if err != nil {
		return nil // discovery has just succeeded, and tokens do not depend on this request
	}
	answer.Body.Close()
	theirs, err := http.ParseTime(answer.Header.Get("Date"))
	apart := time.Since(theirs).Round(time.Second)
	skew := cmp.Or(p.cfg.OIDC.Skew, gate.DefaultSkew)
	if err != nil || apart.Abs() <= skew+time.Second { // the Date header has a resolution of one second
		return nil
	}
	return []finding{{
		"oidc.skew", "fail", fmt.Sprintf("this host's clock is %s off from that of %s, so the issuer's tokens are rejected", apart, p.cfg.OIDC.Issuer),
		"synchronize both clocks with NTP (chrony, systemd-timesyncd), or raise oidc.skew",
	}}
}

// dialectEnabled reports whether a dialect is enabled.
func (p *checkup) dialectEnabled(dialect string) bool {
	return slices.ContainsFunc(p.cfg.Dialects, func(d config.Dialect) bool { return d.Name == dialect && d.Enabled })
}

// checkMeetings checks the settings that asn needs to schedule meetings and send mail about them.
func checkMeetings(_ context.Context, p *checkup) []finding {
	c := asn.DefaultConfig()
	if p.cfg.Dev || !p.dialectEnabled(asn.Name) || p.cfg.Section(asn.Name)(&c) != nil {
		return nil
	}
	var found []finding
	advice := c.Advice(p.cfg.OIDC.Issuer != "", int64(p.cfg.Limits.Frame))
	for _, key := range slices.Sorted(maps.Keys(advice)) {
		text, todo, _ := strings.Cut(advice[key], ": ")
		if !strings.Contains(key, ".") {
			key = "dialects." + asn.Name + "." + key
		}
		found = append(found, finding{key, "warn", text, todo})
	}
	if p.cfg.Mail.Server == "" {
		found = append(found, finding{"mail.server", "warn", "not set: no meeting invitations are mailed", "set mail.server and mail.from"})
	}
	return found
}

// checkMail connects and logs in to the mail server, as the node does before it sends mail.
func checkMail(ctx context.Context, p *checkup) []finding {
	const what = "mail.server"
	if p.cfg.Mail.Server == "" {
		return nil
	}
	if err := notify.Reach(ctx, p.cfg.Mail); err != nil {
		return []finding{{what, "fail", p.cfg.Mail.Server + ": SMTP connection or login failed: " + err.Error(), "start the mail server, or correct mail.server, mail.security, mail.user and mail.password"}}
	}
	return []finding{{what, "ok", p.cfg.Mail.Server + " accepts the SMTP connection", ""}}
}

// checkLogins checks that NkMEDIA, which has no guest access, has a source of accounts.
func checkLogins(_ context.Context, p *checkup) []finding {
	c := nkmedia.DefaultConfig()
	if p.cfg.Dev || !p.dialectEnabled(nkmedia.Name) || p.cfg.Section(nkmedia.Name)(&c) != nil || c.UserFile != "" || c.Callback != "" {
		return nil
	}
	return []finding{{
		"dialects." + nkmedia.Name, "warn", "no client can log in: NkMEDIA has no guest access, and no accounts are configured",
		"set the dialect's user_file or callback, or disable the dialect",
	}}
}

func fileExists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// checkStop warns if systemd would kill the node before its drain ends.
func checkStop(_ context.Context, p *checkup) []finding {
	const usual = 90 * time.Second // DefaultTimeoutStopSec
	needs := p.cfg.Drain.Timeout + p.cfg.Drain.Spread
	if !p.systemd || needs <= usual || p.notifies {
		return nil
	}
	return []finding{{
		"drain.timeout", "warn", fmt.Sprintf("a drain can take %s, but by default systemd kills a service %s after the stop signal", needs, usual),
		fmt.Sprintf("set Type=notify in the unit (as the packaged unit does) so that the node can extend the timeout, set TimeoutStopSec=%d, or lower drain.timeout", int((needs + time.Minute).Seconds())),
	}}
}

// errorCause returns the text of the error that a bridge.Error wraps, rather than its message for clients.
func errorCause(err error) string {
	if e, ok := errors.AsType[*bridge.Error](err); ok && e.Err != nil {
		return e.Err.Error()
	}
	return err.Error()
}
