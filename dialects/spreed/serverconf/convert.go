package serverconf

import (
	"cmp"
	"encoding/csv"
	"maps"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"dragoman/bridge"
	"dragoman/dialects/spreed"
)

// keys is a section of Dragoman's configuration.
type keys map[string]any

// withoutEmpty deletes the empty and false values, which must be the defaults of their keys.
func (k keys) withoutEmpty() keys {
	maps.DeleteFunc(k, func(_ string, v any) bool { return v == "" || v == false })
	return k
}

// dialectEntry is an entry of the list of dialects, with its name first.
type dialectEntry struct {
	Name string
	Keys keys `yaml:",inline"`
}

func (c *converter) convertNode() keys {
	if c.boolean("nats", "configFromNATS", false) {
		c.warn("nats", "configFromNATS", "settings from NATS are not imported, including access rules; add them to the file and import it again")
	}
	dialect := keys{
		"original": c.convertOriginal(), "users": c.convertUsers(), "type": "Room",
		"global_room": c.text("app", "globalRoom"), "stats": c.boolean("http", "stats", false),
	}.withoutEmpty()
	if !c.boolean("app", "defaultRoomEnabled", true) {
		dialect["default_room"] = ""
	}
	if !c.boolean("app", "lockedRoomJoinableWithPIN", true) {
		dialect["pin_prompt"] = false
	}
	c.convertRoomCase(dialect)
	if types := c.convertRoomTypes(); len(types) > 0 {
		dialect["types"] = types
	}
	if file := c.path("app", "tokenFile"); file != "" {
		dialect["codes"] = c.readCodes(file)
	}
	maps.Copy(dialect, c.convertPage())
	node := keys{"data_dir": "/var/lib/dragoman", "lobby": keys{"enabled": false}, "dialects": []dialectEntry{{spreed.Name, dialect}}}
	c.convertListener(node, dialect)
	return node
}

func (c *converter) convertRoomCase(dialect keys) {
	if c.boolean("app", "caseSensitiveRooms", false) {
		return
	}
	dialect["ignore_room_case"] = true
	if global, ok := dialect["global_room"].(string); ok {
		dialect["global_room"] = strings.ToLower(global)
	}
	if c.all.find("app", "caseSensitiveRooms") == nil {
		c.warn("app", "caseSensitiveRooms", "not set, so room names ignore case; remove ignore_room_case if the old server is older than 0.29.2")
	}
}

func (c *converter) convertOriginal() keys {
	token := cmp.Or(c.text("app", "serverToken"), "i-did-not-change-the-public-token-boo")
	session, encryption := c.secret("app", "sessionSecret"), c.secret("app", "encryptionSecret")
	cfg := spreed.DefaultConfig()
	cfg.Original = spreed.Original{ServerToken: token, SessionSecret: bridge.Secret(session), EncryptionSecret: bridge.Secret(encryption)}
	if err := cfg.Validate(); err != nil {
		c.fail("app", "secrets", "invalid, quoted or cut off: "+err.Error())
	}
	return keys{"server_token": token, "session_secret": session, "encryption_secret": encryption}
}

func (c *converter) convertUsers() keys {
	enabled, join := c.boolean("users", "enabled", false), c.boolean("app", "authorizeRoomJoin", false)
	public := c.text("app", "publicRooms")
	if _, err := regexp.Compile(public); err != nil {
		c.fail("app", "publicRooms", err.Error())
	}
	users := keys{
		"realm": c.text("app", "serverRealm"), "allow_registration": c.boolean("users", "allowRegistration", false),
		"authorize_room_join": join, "authorize_room_creation": c.boolean("app", "authorizeRoomCreation", false), "public_rooms": public,
	}.withoutEmpty()
	users["enabled"] = enabled
	if !enabled {
		if join && c.all.find("users", "enabled") == nil {
			c.fail("users", "enabled", "missing although authorizeRoomJoin is set, so all clients could join: add it, unless the file is cut off")
		}
		return users
	}
	mode := strings.ToLower(c.text("users", "mode"))
	users["mode"] = mode
	switch mode {
	case "sharedsecret":
		users["secret"] = c.secret("users", "sharedsecret_secret")
	case "httpheader":
		users["header"] = cmp.Or(c.text("users", "httpheader_header"), "x-users")
		c.warn("users", "mode", "the proxy must be in http.trusted_proxies, and must set or remove the header in every request")
	case "certificate":
		c.drop("users", "mode", "no user can log in; let a proxy verify the certificate and send its common name, with users.mode httpheader")
	default:
		c.fail("users", "mode", "missing, invalid or cut off: write sharedsecret, httpheader or certificate")
	}
	return users
}

func (c *converter) convertRoomTypes() (types []keys) {
	for _, s := range c.all {
		if s.section != "roomtypes" || c.all.find(s.section, s.name) != s {
			continue
		}
		match := strings.ToLower(s.name) // as goconf does with every name
		_, err := regexp.Compile(match)
		switch kind := c.text(s.section, s.name); {
		case kind == "" || kind == "Room": // the original ignores these, so they are no exception to another pattern
		case kind != "Conference":
			c.fail(s.section, s.name, "invalid or cut off: write Conference or Room")
		case err != nil:
			c.fail(s.section, s.name, err.Error())
		default:
			types = append(types, keys{"match": match, "type": kind})
		}
	}
	return types
}

// readCodes reads tokenFile. A failure is an error, because a site without codes is open.
func (c *converter) readCodes(file string) (codes []string) {
	text, err := c.ReadText(file)
	r := csv.NewReader(strings.NewReader(text))
	r.Comma, r.Comment, r.TrimLeadingSpace, r.FieldsPerRecord = ':', '#', true, -1
	records, invalid := r.ReadAll()
	for _, record := range records {
		if code := strings.TrimSpace(record[0]); code != "" {
			codes = append(codes, code)
		}
	}
	switch err := cmp.Or(err, invalid); {
	case err != nil:
		c.fail("app", "tokenFile", "cannot read the access codes: "+err.Error())
	case len(codes) == 0:
		c.fail("app", "tokenFile", "the file has no access codes: add one, or remove the setting to admit all clients")
	}
	c.warn("app", "tokenFile", "the access codes are copied to codes; later changes to the file have no effect")
	return codes
}

func (c *converter) convertPage() keys {
	modules := []string{}
	for _, name := range append(spreed.DefaultConfig().Modules, "roomlocking") {
		if c.boolean("modules", name, true) {
			modules = append(modules, name)
		}
	}
	page := keys{"extra": c.path("app", "extra"), "extra_d": c.path("app", "extra.d"), "plugin": c.text("app", "plugin")}.withoutEmpty()
	policy := c.text("app", "contentSecurityPolicy")
	if policy == "" && len(page) > 0 {
		policy = "none"
		c.warn("app", "contentSecurityPolicy", "not set, so the page has no policy; remove content_security_policy if your plugins work with the default")
	}
	assets := c.path("http", "root")
	if assets == "" {
		assets = c.Dir
		if _, err := os.Stat(filepath.Join(assets, "static")); err != nil {
			assets = "/usr/share/spreed-webrtc-server/www"
		}
		c.warn("http", "root", "not set; check that assets names the web client's directory, which contains html and static")
	}
	maps.Copy(page, keys{"title": c.text("app", "title"), "assets": assets, "modules": modules, "content_security_policy": policy})
	return page.withoutEmpty()
}

// chooseAddress returns the one address at which the node replaces the old server, and configures TLS for it.
func (c *converter) chooseAddress(node keys) (host, port string) {
	section, addresses := "http", strings.Fields(c.text("http", "listen"))
	if secure := strings.Fields(c.text("https", "listen")); len(secure) > 0 {
		if len(addresses) > 0 {
			c.drop("http", "listen", "only [https] listen is used, because TLS applies to all listeners")
		}
		section, addresses = "https", secure
		cert, key := c.path("https", "certificate"), c.path("https", "key")
		if cert == "" || key == "" {
			c.fail("https", "listen", "requires certificate and key")
		}
		node["tls"] = keys{"mode": "files", "cert_file": cert, "key_file": key}
	}
	if len(addresses) > 1 {
		c.drop(section, "listen", "only the first address is used")
	}
	host, port, err := net.SplitHostPort(cmp.Or(addresses...))
	if err != nil || port == "" {
		c.fail(section, "listen", "missing, invalid or cut off: write ADDRESS:PORT")
	}
	return host, port
}

// convertListener serves the dialect at the old address and path.
func (c *converter) convertListener(node, dialect keys) {
	host, port := c.chooseAddress(node)
	shared := keys{"listen": net.JoinHostPort(host, port)}
	node["http"] = shared
	if host == "localhost" || net.ParseIP(host).IsLoopback() {
		shared["trusted_proxies"] = []string{"127.0.0.1", "::1"}
	} else if node["tls"] == nil {
		c.warn("http", "listen", "add the address of your reverse proxy to http.trusted_proxies")
	}
	base := strings.Trim(c.text("http", "basePath"), "/")
	first, _, nested := strings.Cut(base, "/")
	if nested {
		c.drop("http", "basePath", "a prefix has one path segment; let a reverse proxy redirect old links to /"+first+"/")
	}
	if base != "" {
		dialect["prefix"] = "/" + first
		return
	}
	// Only a dialect's own listener serves it at the root for every host name.
	dialect["listen"], shared["listen"] = shared["listen"], "127.0.0.1:0"
}
