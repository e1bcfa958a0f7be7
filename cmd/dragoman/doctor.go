package main

import (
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
	"dragoman/bridge/notify"
	"dragoman/cmd/ctl"
	"dragoman/cmd/serve"
	"dragoman/config"
	"dragoman/dialects"
	"dragoman/dialects/asn"
	"dragoman/dialects/nkmedia"
)

// finding is what one check found.
type finding struct {
	What   string `json:"what"`
	Grade  string `json:"grade"` // ok, warn, fail
	Text   string `json:"text"`
	Advice string `json:"advice,omitempty"`
}

// checkup is what the checks look at.
type checkup struct {
	cfg      config.Config
	raw      map[string]string // listeners for plain TCP, by key
	running  bool              // a node of this configuration answers already
	now      time.Time
	systemd  bool              // it runs this machine
	notifies bool              // the node's unit has Type=notify
	admin    string            // root of the admin listener
	files    map[string]string // that the configuration names, by key; "" is itself
	tells    bool              // the configuration has a secret in it
	kernel   string            // where its settings are
}

// outside is how the shared listener is reached.
func (p *checkup) outside() dialects.PublicEndpoints {
	o := dialects.PublicEndpoints{TLS: p.cfg.TLS.Mode != "off", Bound: func() (shared, own string) { return p.cfg.HTTP.Listen, "" }}
	if u, err := url.Parse(p.cfg.HTTP.PublicURL); err == nil && u.Host != "" {
		o.Public = u
	}
	return o
}

// checks are made in this order.
func checks() []func(context.Context, *checkup) []finding {
	return []func(context.Context, *checkup) []finding{
		checkNode, checkPorts, checkAddresses, checkClients, checkCertificate, checkSecrets, checkProxy, checkClock, checkSystem, checkStop,
		checkData, checkOthers, checkCluster, checkLiveKit, checkLogins, checkMeetings, checkMail,
	}
}

func doctorCommand() *cobra.Command {
	var output string
	c := &cobra.Command{
		Use: "doctor", Short: "Try whether clients get through and everything answers, and say what to change", Args: cobra.NoArgs,
		Long: "Tries whether a node with this configuration works on this machine, beside one that runs or\n" +
			"before there is one: it asks by http.public_url as clients do, calls every address that they\n" +
			"are told for media and TURN, and asks database, identity provider, mail server, other nodes\n" +
			"and LiveKit servers. It looks at certificate, files with secrets, clock, limits of the system.",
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
			cfg: loaded.Config, raw: raw, now: time.Now(), systemd: isThere("/run/systemd/system"),
			files: loaded.Files(), tells: loaded.HasInlineSecret(), kernel: "/proc/sys", notifies: unitNotifies("/"),
		}
		found := []finding{{What: "configuration", Grade: "ok", Text: "is right"}}
		for _, check := range checks() {
			found = append(found, check(c.Context(), p)...)
		}
		failed := 0
		for _, f := range found {
			if f.Grade == "fail" {
				failed++
			}
		}
		err = show(c, output, found, func(t *table) {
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
		return []finding{{"node", "ok", "none runs with this configuration yet", ""}}
	}
	p.running = true
	if err := client.Health(ctx, "readyz"); err != nil {
		return []finding{{"node", "warn", "runs, and takes no new clients: " + err.Error(), ""}}
	}
	return []finding{{"node", "ok", "runs and takes clients", ""}}
}

// checkPorts tries every address, unless the node itself holds them.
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
		if err := try(ctx, at.network, at.address); err != nil {
			found = append(found, finding{
				at.what, "fail", fmt.Sprintf("%s %s cannot be opened: %v", at.network, at.address, err),
				"stop what holds the port, or choose another: " + config.EnvName(at.what) + ", --" + config.FlagName(at.what),
			})
			continue
		}
		found = append(found, finding{at.what, "ok", at.network + " " + at.address + " is free", ""})
	}
	return found
}

func try(ctx context.Context, network, address string) error {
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

// checkAddresses says what clients will be told of where media goes.
func checkAddresses(_ context.Context, p *checkup) []finding {
	const what = "media address"
	if len(p.cfg.Media.Advertise) > 0 {
		return []finding{{what, "ok", "clients are told " + strings.Join(p.cfg.Media.Advertise, ", "), ""}}
	}
	host, _, err := net.SplitHostPort(p.cfg.Media.UDP)
	if err != nil {
		return nil // the configuration is checked elsewhere
	}
	told := []netip.Addr{}
	if ip, err := netip.ParseAddr(host); err == nil && !ip.IsUnspecified() {
		told = append(told, ip)
	} else {
		told = local()
	}
	var names []string
	public, loopback := false, true
	for _, a := range told {
		names = append(names, a.String())
		public = public || a.IsGlobalUnicast() && !a.IsPrivate()
		loopback = loopback && a.IsLoopback()
	}
	text := "clients are told " + strings.Join(names, ", ")
	switch {
	case len(told) == 0:
		return []finding{{what, "fail", "this machine has no address but loopback", "connect it, or set media.advertise"}}
	case loopback && p.cfg.Dev:
		return []finding{{what, "ok", text + ": this machine only", ""}}
	case loopback:
		return []finding{{what, "fail", text + ": nobody else gets audio or video", "set media.udp to :7000"}}
	case !public:
		return []finding{{what, "warn", text + ": private addresses only", "if clients come from elsewhere, set media.advertise to the public address"}}
	}
	return []finding{{what, "ok", text, ""}}
}

// local lists the addresses of this machine, loopback left out.
func local() []netip.Addr {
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
		return []finding{{"https", "warn", "browsers give a page a camera only over https", "set tls, or put a reverse proxy in front and set http.public_url"}}
	case behind && len(p.cfg.HTTP.TrustedProxies) == 0:
		return []finding{{
			"reverse proxy", "warn", "all clients seem to come from the proxy: one who guesses passwords slows down all",
			"set http.trusted_proxies to its address, and have it send X-Forwarded-For and X-Forwarded-Proto",
		}}
	case behind:
		return []finding{{"reverse proxy", "ok", strings.Join(p.cfg.HTTP.TrustedProxies, ", ") + " says who the client is", ""}}
	}
	return nil
}

func checkData(_ context.Context, p *checkup) []finding {
	const what = "data directory"
	if p.cfg.DataDir == "" {
		if p.cfg.Dev {
			return nil
		}
		return []finding{{what, "warn", "none: after a restart clients cannot take their seats again", "set data_dir"}}
	}
	f, err := os.CreateTemp(p.cfg.DataDir, ".doctor-*")
	if err != nil {
		return []finding{{what, "fail", err.Error(), "make " + filepath.Clean(p.cfg.DataDir) + " writable for the user that runs the node"}}
	}
	_ = f.Close()
	_ = os.Remove(f.Name())
	return []finding{{what, "ok", p.cfg.DataDir + " is writable", ""}}
}

// checkOthers asks those whom the node needs.
func checkOthers(ctx context.Context, p *checkup) []finding {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	database, issuer := serve.Ping(ctx, p.cfg)
	var found []finding
	switch {
	case database != nil:
		found = append(found, finding{"store.url", "fail", cause(database), "start the database, or correct store.url: user, password and database have to exist"})
	case p.cfg.Store.URL != "":
		found = append(found, finding{"store.url", "ok", "the database answers", ""})
	}
	switch {
	case issuer != nil:
		found = append(found, finding{
			"oidc.issuer", "fail", p.cfg.OIDC.Issuer + ": " + cause(issuer),
			"it has to answer at /.well-known/openid-configuration below that URL, and to call itself exactly that",
		})
	case p.cfg.OIDC.Issuer != "":
		found = append(found, finding{"oidc.issuer", "ok", p.cfg.OIDC.Issuer + " answers", ""})
		found = append(found, checkIssuersClock(ctx, p)...)
	case !p.cfg.Dev:
		found = append(found, finding{"oidc.issuer", "warn", "none: k3k clients come in as guests only", "set oidc.issuer and oidc.client_ids"})
	}
	return found
}

// checkIssuersClock compares our clock with that of the identity provider: its tokens hold for
// a time.
func checkIssuersClock(ctx context.Context, p *checkup) []finding {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, strings.TrimSuffix(p.cfg.OIDC.Issuer, "/")+"/.well-known/openid-configuration", http.NoBody)
	if err != nil {
		return nil
	}
	answer, err := (&http.Client{Transport: &http.Transport{Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true}}).Do(r)
	if err != nil {
		return nil // it has just answered; tokens do not come this way
	}
	answer.Body.Close()
	theirs, err := http.ParseTime(answer.Header.Get("Date"))
	apart := time.Since(theirs).Round(time.Second)
	if err != nil || apart.Abs() <= p.cfg.OIDC.Skew+time.Second { // a Date has whole seconds
		return nil
	}
	return []finding{{
		"oidc.skew", "fail", fmt.Sprintf("the clock of this machine is %s from that of %s: its tokens are refused", apart, p.cfg.OIDC.Issuer),
		"have both machines keep time (chrony, systemd-timesyncd), or raise oidc.skew",
	}}
}

// speaks reports whether a dialect is switched on.
func (p *checkup) speaks(dialect string) bool {
	return slices.ContainsFunc(p.cfg.Dialects, func(d config.Dialect) bool { return d.Name == dialect && d.Enabled })
}

// checkMeetings looks whether meetings can be made and mailed about.
func checkMeetings(_ context.Context, p *checkup) []finding {
	c := asn.DefaultConfig()
	if p.cfg.Dev || !p.speaks(asn.Name) || p.cfg.Section(asn.Name)(&c) != nil {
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
		found = append(found, finding{"mail.server", "warn", "none: nobody gets mail about a meeting", "set mail.server and mail.from"})
	}
	return found
}

// checkMail greets the mail server and logs in, as the node does before it hands mail over.
func checkMail(ctx context.Context, p *checkup) []finding {
	const what = "mail.server"
	if p.cfg.Mail.Server == "" {
		return nil
	}
	if err := notify.Reach(ctx, p.cfg.Mail); err != nil {
		return []finding{{what, "fail", p.cfg.Mail.Server + " takes no mail from us: " + err.Error(), "start the mail server, or correct mail.server, mail.security, mail.user and mail.password"}}
	}
	return []finding{{what, "ok", p.cfg.Mail.Server + " takes mail from us", ""}}
}

// checkLogins looks whether clients that cannot come in as guests can log in.
func checkLogins(_ context.Context, p *checkup) []finding {
	c := nkmedia.DefaultConfig()
	if p.cfg.Dev || !p.speaks(nkmedia.Name) || p.cfg.Section(nkmedia.Name)(&c) != nil || c.UserFile != "" || c.Callback != "" {
		return nil
	}
	return []finding{{
		"dialects." + nkmedia.Name, "warn", "nobody can log in: NkMEDIA clients have no guests",
		"set user_file or callback there, or switch the dialect off",
	}}
}

func isThere(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// checkStop says who ends meetings before their time.
func checkStop(_ context.Context, p *checkup) []finding {
	const usual = 90 * time.Second // DefaultTimeoutStopSec
	needs := p.cfg.Drain.Timeout + p.cfg.Drain.Spread
	if !p.systemd || needs <= usual || p.notifies {
		return nil
	}
	return []finding{{
		"drain.timeout", "warn", fmt.Sprintf("meetings may go on for %s, and systemd kills a service %s after it was told to stop, unless its unit says something else", needs, usual),
		fmt.Sprintf("have Type=notify in its unit, as the one of the package has, so that the node asks for its time; or set TimeoutStopSec=%d there, or make drain.timeout shorter", int((needs + time.Minute).Seconds())),
	}}
}

// cause is what was wrong, below what a client would be told of it.
func cause(err error) string {
	if e, ok := errors.AsType[*bridge.Error](err); ok && e.Err != nil {
		return e.Err.Error()
	}
	return err.Error()
}
