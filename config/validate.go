package config

import (
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"net/url"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"dragoman/bridge"
	"dragoman/bridge/catalog"
	"dragoman/bridge/gate"
	"dragoman/bridge/store"
	"dragoman/cluster/livekit"
	"dragoman/config/textfile"
)

// redacted is printed in place of secrets. It is rejected as input.
const redacted = "redacted"

// Validate returns all errors in the configuration as Problems, or nil.
func (c *Config) Validate() error {
	var p Problems
	c.HTTP.check(&p)
	c.TLS.check(&p)
	c.Admin.check(&p, c.Dev)
	p.addEach("media", c.Media.Validate())
	if t := c.Media.TURN; t.TLS != "" && t.CertFile == "" && c.TLS.Mode == "off" {
		p.addf("media.turn.tls", "needs a certificate: set media.turn.cert_file, or tls.mode")
	}
	if t := c.Media.TURN; (t.CertFile == "") != (t.KeyFile == "") {
		p.addf("media.turn.cert_file", "must be set together with media.turn.key_file")
	}
	c.checkACME(&p)
	c.checkRooms(&p)
	c.checkDialects(&p)
	if _, err := catalog.New(c.Languages); err != nil {
		p.addf("languages", "%v", err)
	}
	c.Log.check(&p)
	p.notNegative("drain.timeout", int64(c.Drain.Timeout))
	p.notNegative("drain.spread", int64(c.Drain.Spread))
	c.Limits.check(&p)
	c.Budget.check(&p)
	c.Load.check(&p)
	c.Recorder.check(&p, c.Dev)
	c.WHIP.check(&p)
	c.Transcripts.check(&p)
	c.checkSIP(&p)
	c.Retention.check(&p)
	checkAge(&p, "history.retention", c.History.Retention)
	c.checkBrake(&p)
	c.checkStore(&p)
	c.checkCluster(&p)
	c.checkLiveKit(&p)
	c.OIDC.check(&p)
	c.Lobby.check(&p, c.OIDC)
	c.Traces.check(&p)
	p.addEach("mail", c.Mail.Validate())
	for i, w := range c.Webhooks {
		p.addEach(fmt.Sprintf("webhooks[%d]", i), w.Check())
	}
	p.notNegative("runtime.gogc", int64(c.Runtime.Gogc))
	refuseRedacted(reflect.ValueOf(c).Elem(), "", &p)
	if c.Dev && !c.Insecure {
		c.checkLoopback(&p)
	}
	return p.orNil()
}

func (h HTTP) check(p *Problems) {
	p.checkAddress("http.listen", h.Listen)
	p.checkNetworks("http.allow_from", h.AllowFrom)
	if h.PublicURL != "" {
		u, err := url.Parse(h.PublicURL)
		if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" || strings.Trim(u.Path, "/") != "" {
			p.addf("http.public_url", "%q is not a URL like https://meet.example.org", h.PublicURL)
		}
	}
	p.checkNetworks("http.trusted_proxies", h.TrustedProxies)
	p.oneOf("http.proxy_header", h.ProxyHeader, "auto", "X-Forwarded-For", "Forwarded")
	p.positive("http.header_timeout", int64(h.HeaderTimeout))
	p.positive("http.body_timeout", int64(h.BodyTimeout))
	p.positive("http.idle_timeout", int64(h.IdleTimeout))
	p.positive("http.max_unidentified", int64(h.MaxUnidentified))
	if h.MediaPort < -1 || h.MediaPort > 65535 {
		p.addf("http.media_port", "%d is not a port, 0 or -1", h.MediaPort)
	}
	if h.ReturnTo != "" {
		p.checkAddress("http.return_to", h.ReturnTo)
	}
	if h.HeaderSize < 1<<10 || h.HeaderSize > 1<<20 {
		p.addf("http.header_size", "%s is not between 1KiB and 1MiB", h.HeaderSize)
	}
}

func (p *Problems) checkNetworks(path string, list []string) {
	if _, err := ParseNetworks(list); err != nil {
		p.addf(path, "%v", err)
	}
}

// Proxies returns the trusted proxies as networks.
func (h HTTP) Proxies() ([]netip.Prefix, error) { return ParseNetworks(h.TrustedProxies) }

// ParseNetworks parses a list of IP addresses and networks.
func ParseNetworks(list []string) ([]netip.Prefix, error) {
	out := make([]netip.Prefix, 0, len(list))
	for _, s := range list {
		if a, err := netip.ParseAddr(s); err == nil {
			out = append(out, netip.PrefixFrom(a.Unmap(), a.Unmap().BitLen()))
			continue
		}
		n, err := netip.ParsePrefix(s)
		if err != nil {
			return nil, fmt.Errorf("%q is neither an address nor a network like 10.0.0.0/8", s)
		}
		out = append(out, n.Masked())
	}
	return out, nil
}

func (t TLS) check(p *Problems) {
	p.oneOf("tls.mode", t.Mode, "off", "files", "acme")
	for path, file := range map[string]string{"tls.cert_file": t.CertFile, "tls.key_file": t.KeyFile} {
		switch {
		case t.Mode == "files" && file == "":
			p.addf(path, "is required when tls.mode is files")
		case t.Mode != "files" && file != "":
			p.addf(path, "is not used while tls.mode is %s: set tls.mode to files, or remove this key", t.Mode)
		}
	}
}

func (a Admin) check(p *Problems, dev bool) {
	p.checkAddress("admin.listen", a.Listen)
	p.checkNetworks("admin.allow_from", a.AllowFrom)
	if a.AgentListen != "" {
		p.checkAddress("admin.agent_listen", a.AgentListen)
	}
	if len(a.Keys) == 0 && !isLoopback(a.Listen) && !dev {
		p.addf("admin.listen", "%s is reachable from other hosts, but admin.keys is empty: add a key with \"dragoman token admin\", or listen on 127.0.0.1", a.Listen)
	}
	names := map[string]bool{}
	for i, k := range a.Keys {
		path := fmt.Sprintf("admin.keys[%d]", i)
		if k.Name == "" || names[k.Name] {
			p.addf(path+".name", "each admin key needs a unique name")
		}
		names[k.Name] = true
		switch {
		case (k.Key == "") == (k.Hash == ""):
			p.addf(path, "needs exactly one of key, key_file and hash")
		case k.Hash != "":
			if raw, err := hex.DecodeString(k.Hash); err != nil || len(raw) != 32 {
				p.addf(path+".hash", "is not a SHA-256 hash in hex")
			}
		case len(k.Key) < 16:
			p.addf(path+".key", "has fewer than 16 characters: generate a key with \"dragoman token admin\"")
		}
	}
}

// addEach adds the errors that another package found in its own section. Each error's text starts with the key.
func (p *Problems) addEach(section string, err error) {
	if err == nil {
		return
	}
	if many, ok := err.(interface{ Unwrap() []error }); ok {
		for _, one := range many.Unwrap() {
			p.addEach(section, one)
		}
		return
	}
	said := err.Error()
	if e, ok := errors.AsType[*bridge.Error](err); ok {
		said = e.Msg // without the error code's name
	}
	key, text, found := strings.Cut(said, ": ")
	if !found || strings.ContainsAny(key, " \"") {
		key, text = "", said
	}
	p.addf(strings.TrimSuffix(section+"."+key, "."), "%s", text)
}

func (l Limits) check(p *Problems) {
	for path, n := range map[string]int64{
		"limits.frame": int64(l.Frame), "limits.burst": int64(l.Burst), "limits.write": int64(l.Write),
		"limits.connections": int64(l.Connections), "limits.rooms": int64(l.Rooms), "limits.peer_connections": int64(l.PeerConnections),
		"limits.breakout_rooms": int64(l.BreakoutRooms), "limits.live_cameras": int64(l.LiveCameras),
		"limits.data_buffer": int64(l.DataBuffer), "limits.data_stall": int64(l.DataStall),
	} {
		p.notNegative(path, n)
	}
	if l.Rate < 0 {
		p.addf("limits.rate", "must not be negative")
	}
}

func (c *Config) checkBrake(p *Problems) {
	b := c.Brake
	for path, n := range map[string]int64{
		"brake.failures": int64(b.Failures), "brake.room_failures": int64(b.RoomFailures), "brake.window": int64(b.Window),
		"brake.pause": int64(b.Pause), "brake.size": int64(b.Size),
	} {
		p.notNegative(path, n)
	}
}

func (c *Config) checkStore(p *Problems) {
	p.notNegative("store.max_connections", int64(c.Store.MaxConnections))
	scheme, _, _ := strings.Cut(string(c.Store.URL), ":")
	switch {
	case c.Store.Key != "" && len(c.Store.Key) < store.MinKey:
		p.addf("store.key", "has fewer than %d bytes", store.MinKey)
	case c.Store.PreviousKey != "" && len(c.Store.PreviousKey) < store.MinKey:
		p.addf("store.previous_key", "has fewer than %d bytes", store.MinKey)
	case c.Store.URL == "":
	case scheme != "sqlite" && scheme != "postgres" && scheme != "postgresql":
		p.addf("store.url", "must start with sqlite: or postgres://")
	case lacksSQLiteFile(string(c.Store.URL)):
		p.addf("store.url", "must name a file, such as sqlite:/var/lib/dragoman/dragoman.db; for a throwaway node, set store.temporary to true instead")
	case scheme != "sqlite" && c.Store.Key == "" && !c.Cluster.Enabled():
		p.addf("store.key", "is missing: all nodes that share a database need the same key (generate one with \"openssl rand -hex 32\")")
	case c.Store.Key == "" && c.DataDir == "":
		p.addf("store.key", "is missing: without it or data_dir, encrypted data in the database cannot be read after a restart")
	}
}

// checkCluster requires the settings that all nodes of a cluster must share.
func (c *Config) checkCluster(p *Problems) {
	if !c.Cluster.Enabled() {
		return
	}
	p.addEach("cluster", c.Cluster.Check())
	p.addEach("relay", c.Relay.Check())
	if c.Store.URL == "" {
		p.addf("store.url", "is missing: the nodes of a cluster share a database. Set it to postgres://… on all of them; nodes on one host can share sqlite:/path")
	}
	if c.Store.Key == "" {
		p.addf("store.key", "is missing: all nodes of a cluster need the same key (generate one with \"openssl rand -hex 32\")")
	}
}

// checkLiveKit checks the LiveKit servers, and that each room's home names one of them.
func (c *Config) checkLiveKit(p *Problems) {
	if err := livekit.CheckCluster(c.Cluster.Name); err != nil && len(c.LiveKit) > 0 {
		p.addf("cluster.name", "%s", bridge.MessageOf(err))
	}
	names := map[string]bool{}
	for i, s := range c.LiveKit {
		path := fmt.Sprintf("livekit[%d]", i)
		p.addEach(path, s.Check(c.Dev))
		if s.Name != "" && names[s.Name] {
			p.addf(path+".name", "duplicate server name %q: each server needs a unique name", s.Name)
		}
		names[s.Name] = true
	}
	for i, r := range c.Rooms {
		server, theirs, named := strings.Cut(r.Home, "/")
		path := fmt.Sprintf("rooms[%d].home", i)
		switch {
		case r.Home == "":
		case !names[server]:
			known := slices.Sorted(maps.Keys(names))
			p.addf(path, "%q is not the name of a server in livekit%s", server, textfile.DidYouMean(server, known))
		case named && theirs == "":
			p.addf(path, "has no room name after the /: add one, or remove the / to use livekit[].room")
		}
	}
}

func (l Lobby) check(p *Problems, o OIDC) {
	p.optionalLink("lobby.legal_notice", l.LegalNotice)
	p.optionalLink("lobby.privacy_policy", l.PrivacyPolicy)
	p.positive("lobby.login_life", int64(l.LoginLife))
	p.notNegative("lobby.recheck", int64(l.Recheck))
	p.positive("lobby.max_rooms", int64(l.MaxRooms))
	p.positive("lobby.max_links", int64(l.MaxLinks))
	if (l.ClientID != "" || l.ClientSecret != "") && !slices.Contains(o.ClientIDs, l.ClientID) {
		p.addf("lobby.client_id", "%q is not one of oidc.client_ids", l.ClientID)
	}
}

func (p *Problems) optionalLink(key, link string) {
	u, err := url.Parse(link)
	isWeb := err == nil && u.Host != "" && (u.Scheme == "https" || u.Scheme == "http")
	if link != "" && !isWeb {
		p.addf(key, "%q is not a URL that starts with https:// or http://", link)
	}
}

func (o OIDC) checkHostRule(p *Problems) {
	switch {
	case (o.HostClaim == "") != (len(o.HostValues) == 0):
		p.addf("oidc.host_claim", "must be set together with oidc.host_values")
	case slices.Contains(o.HostValues, ""):
		p.addf("oidc.host_values", "has an empty value")
	case o.HostClaim != "" && o.Issuer == "":
		p.addf("oidc.host_claim", "requires oidc.issuer")
	}
}

func (o OIDC) check(p *Problems) {
	p.notNegative("oidc.skew", int64(o.Skew))
	p.positive("oidc.timeout", int64(o.Timeout))
	o.checkHostRule(p)
	for i, name := range o.Required {
		if !slices.Contains(gate.Claims(), name) {
			p.addf(fmt.Sprintf("oidc.required[%d]", i), "%q is not one of %s", name, strings.Join(gate.Claims(), ", "))
		}
	}
	if o.Issuer == "" {
		if len(o.ClientIDs) > 0 || o.IntrospectID != "" {
			p.addf("oidc.issuer", "is missing: oidc.client_ids and oidc.introspect_id require it")
		}
		return
	}
	u, err := url.Parse(o.Issuer)
	if err != nil || u.Host == "" || u.Scheme != "https" && u.Scheme != "http" {
		p.addf("oidc.issuer", "%q is not a URL like https://login.example.org", o.Issuer)
	}
	if len(o.ClientIDs) == 0 {
		p.addf("oidc.client_ids", "is empty: list the client IDs whose tokens this server accepts")
	}
	if (o.IntrospectID == "") != (o.IntrospectSecret == "") {
		p.addf("oidc.introspect_id", "must be set together with oidc.introspect_secret")
	}
}

func (c *Config) checkRooms(p *Problems) {
	seen := map[bridge.RoomID]bool{}
	for i, r := range c.Rooms {
		path := fmt.Sprintf("rooms[%d]", i)
		id, err := bridge.Normalize(r.Name)
		switch {
		case err != nil:
			p.addf(path+".name", "%s", bridge.MessageOf(err))
		case seen[id]:
			p.addf(path+".name", "duplicate room name %q", id)
		}
		seen[id] = true
		for role, secret := range r.Secrets.byRole() {
			p.add(path+".secrets."+bridge.RoleNames()[role], gate.Valid(secret))
		}
		r.checkPassword(p, path)
		if !bridge.ValidConsentRule(r.Consent) {
			p.addf(path+".consent", "must be ask or notice")
		}
		for _, key := range r.NegativeKeys() {
			p.addf(path+"."+key, "must not be negative")
		}
	}
}

func (c *Config) checkDialects(p *Problems) {
	hosts, listeners, prefixes := map[string]string{}, map[string]string{}, map[string]string{}
	for _, d := range c.Dialects {
		if !d.Enabled {
			continue
		}
		path := "dialects." + d.Name
		for _, h := range d.Hosts {
			p.checkUnique(path+".hosts", "host name "+strings.ToLower(h), d.Name, hosts)
			if h == "" || strings.ContainsAny(h, "/: ") {
				p.addf(path+".hosts", "%q is not a host name: omit the scheme, port and path", h)
			}
		}
		if d.Listen != "" {
			p.checkAddress(path+".listen", d.Listen)
			if _, port, _ := net.SplitHostPort(d.Listen); port != "0" {
				p.checkUnique(path+".listen", "address "+d.Listen, d.Name, listeners)
			}
		}
		prefix := d.RoutePrefix()
		p.checkUnique(path+".prefix", "prefix "+prefix, d.Name, prefixes)
		if strings.Contains(strings.Trim(prefix, "/"), "/") {
			p.addf(path+".prefix", "%q has more than one path segment", d.Prefix)
		}
	}
}

// RoutePrefix returns the dialect's path prefix, with slashes at both ends.
func (d Dialect) RoutePrefix() string {
	s := strings.Trim(d.Prefix, "/")
	if s == "" {
		s = d.Name
	}
	return "/" + s + "/"
}

// checkLoopback restricts a node in development mode, which has no authentication, to clients on the same host.
func (c *Config) checkLoopback(p *Problems) {
	listeners := map[string]string{
		"http.listen": c.HTTP.Listen, "admin.listen": c.Admin.Listen, "admin.agent_listen": c.Admin.AgentListen,
		"media.udp": c.Media.UDP, "media.tcp": c.Media.TCP,
		"media.turn.udp": c.Media.TURN.UDP, "media.turn.tcp": c.Media.TURN.TCP, "media.turn.tls": c.Media.TURN.TLS,
		"sip.listen": c.SIP.Listen, "sip.tls_listen": c.SIP.TLSListen,
	}
	if c.TLS.ACME.HTTPListen != "" {
		listeners["tls.acme.http_listen"] = c.TLS.ACME.HTTPListen
	}
	if c.Cluster.Enabled() {
		listeners["cluster.bind"], listeners["cluster.link.listen"] = c.Cluster.Bind, c.Cluster.Link.Listen
	}
	for _, d := range c.Dialects {
		if d.Enabled {
			listeners["dialects."+d.Name+".listen"] = d.Listen
		}
	}
	for _, path := range slices.Sorted(maps.Keys(listeners)) {
		p.add(path, c.RequireLoopback(path, listeners[path]))
	}
}

// RequireLoopback returns Problems if the node is in development mode and address is not on loopback. It is
// exported for listeners in a dialect's own section, which Validate does not see.
func (c *Config) RequireLoopback(path, address string) error {
	if !c.Dev || c.Insecure || address == "" || isLoopback(address) {
		return nil
	}
	var p Problems
	p.addf(path, "%s is not loopback, and in development mode any client that reaches this node can join any room and use the admin API without a key: "+
		"write a configuration file (\"dragoman config init\"), or pass --insecure if you trust the whole network", address)
	return p
}

func isLoopback(address string) bool {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return false
	}
	a, err := netip.ParseAddr(host)
	return host == "localhost" || err == nil && a.IsLoopback()
}

// refuseRedacted rejects the placeholder "redacted" in secrets, as copied from the output of "config show".
func refuseRedacted(v reflect.Value, path string, p *Problems) {
	for _, f := range fieldsOf(v) {
		at := join(path, f.name)
		switch {
		case f.value.Type() == secretType && f.value.String() == redacted:
			p.addf(at, "%q is the placeholder for hidden secrets: set the real secret", redacted)
		case isSection(f.value.Type()):
			refuseRedacted(f.value, at, p)
		case isSections(f.value.Type()):
			for i := range f.value.Len() {
				refuseRedacted(f.value.Index(i), fmt.Sprintf("%s[%d]", at, i), p)
			}
		}
	}
}

func (p *Problems) checkAddress(path, s string) {
	host, port, err := net.SplitHostPort(s)
	if err != nil {
		p.addf(path, "%q is not an address with a port, like 127.0.0.1:8080 or :8080", s)
		return
	}
	if n, err := strconv.ParseUint(port, 10, 16); err != nil {
		p.addf(path, "%q is not a port from 0 to 65535", port)
	} else if _, err := netip.ParseAddr(host); err != nil && host != "" && n > 0 && strings.ContainsAny(host, " /") {
		p.addf(path, "%q is not a host name or an IP address", host)
	}
}

func (p *Problems) oneOf(path, s string, allowed ...string) {
	if slices.Contains(allowed, s) {
		return
	}
	shown := slices.DeleteFunc(slices.Clone(allowed), func(s string) bool { return s == "" })
	p.addf(path, "%q is not one of %s%s", s, strings.Join(shown, ", "), textfile.DidYouMean(s, shown))
}

func (p *Problems) notNegative(path string, n int64) {
	if n < 0 {
		p.addf(path, "must not be negative")
	}
}

func (p *Problems) positive(path string, n int64) {
	if n <= 0 {
		p.addf(path, "must be greater than 0")
	}
}

func (p *Problems) checkUnique(path, what, who string, seen map[string]string) {
	if other := seen[what]; other != "" {
		p.addf(path, "%s is already used by %s", what, other)
	}
	seen[what] = who
}
