package main

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"unicode/utf16"

	"dragoman/config"
	"dragoman/dialects/spreed"
)

const spreedConf = `; A site beside Nextcloud
www = /srv/www
[http]
listen = 127.0.0.1:8080
basePath = /webrtc/
root = %(www)s/spreed
maxfd = 32768
[app]
title = Büro: calls ; a comment
sessionSecret = hidden-session-secret-of-32-bytes
encryptionSecret = 00112233445566778899001122334455
serverToken = 0123
serverRealm = office
turnSecret = hidden-turn
authorizeRoomJoin = yes
defaultRoomEnabled = off
extra = extra
extra.d = /srv/extra.d
plugin = extra/static/login.js
colour = blue
[modules]
youtube = false
[roomtypes]
^team/private = Room
^Team/.+ = Conference
[users]
enabled = true
mode = sharedsecret
sharedsecret_secret = "hidden#;\shared"
`

func convertSpreed(t *testing.T, text string, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	code, stdout, stderr = dragoman(append([]string{"import", "spreed", "--dir", "/old", write(t, "server.conf", text)}, args...)...)
	if strings.Contains(stderr, "hidden") {
		t.Errorf("a message contains a secret: %s", stderr)
	}
	return code, stdout, stderr
}

// loadSpreedConf converts a server.conf, and loads the result as a node does.
func loadSpreedConf(t *testing.T, text string) (node *config.Loaded, cfg spreed.Config, notes string) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "dragoman.yaml")
	_, _, notes = convertSpreed(t, text, file)
	node, err := config.Load(config.Options{File: file, Sections: sections()})
	if err != nil {
		t.Fatal(err, notes)
	}
	if info, _ := os.Stat(file); info.Mode()&0o007 != 0 {
		t.Errorf("the file has mode %s", info.Mode())
	}
	if code, _, _ := convertSpreed(t, text, file); code == 0 {
		t.Error("an existing file was overwritten")
	}
	cfg = spreed.DefaultConfig()
	if err := node.Section(spreed.Name)(&cfg); err != nil {
		t.Fatal(err)
	}
	return node, cfg, notes
}

func TestImportSpreed(t *testing.T) {
	codes := write(t, "tokens.txt", "\ufeff# codes\r\n0123:Ann\r\n\r\n sesame\r\n")
	node, got, notes := loadSpreedConf(t, spreedConf+"[app]\ntokenFile = "+codes+"\n")
	c := spreed.DefaultConfig()
	c.Title, c.Type, c.DefaultRoom, c.Codes = "Büro: calls", "Room", "", []string{"0123", "sesame"}
	c.Types, c.Modules = []spreed.RoomType{{Match: "^team/.+", Type: "Conference"}}, []string{"screensharing", "presentation", "contacts", "roomlocking"}
	c.IgnoreRoomCase = true
	c.Assets, c.Extra, c.ExtraD, c.Plugin, c.ContentSecurityPolicy = "/srv/www/spreed", "/old/extra", "/srv/extra.d", "extra/static/login.js", "none"
	c.Users.Enabled, c.Users.AuthorizeRoomJoin, c.Users.Realm, c.Users.Secret = true, true, "office", `"hidden#;\shared"`
	c.Original = spreed.Original{ServerToken: "0123", SessionSecret: "hidden-session-secret-of-32-bytes", EncryptionSecret: "00112233445566778899001122334455"}
	if !reflect.DeepEqual(got, c) {
		t.Errorf("got  %+v\nwant %+v", got, c)
	}
	for _, d := range node.Dialects {
		if d.Enabled && node.HTTP.Listen+d.RoutePrefix() != "127.0.0.1:8080/webrtc/" {
			t.Errorf("%s is served at %s%s", d.Name, node.HTTP.Listen, d.RoutePrefix())
		}
	}
	contains(t, notes, "line 7: [http] maxfd", "line 14: [app] turnSecret", "line 20: [app] colour: unknown", "/old/extra", "quotes")
	if n := strings.Count(notes, "no equivalent:"); n != 3 {
		t.Errorf("%d settings have no equivalent, want 3:\n%s", n, notes)
	}
}

func TestImportSpreedLastRelease(t *testing.T) {
	_, cfg, notes := loadSpreedConf(t, spreedConf+"[app]\ncaseSensitiveRooms = true\nlockedRoomJoinableWithPIN = false\npublicRooms = ^Public/\n"+
		"turnPassword = hidden\n[turnService]\nturnServiceAccessToken = hidden\n[nats]\nuseNATS = true\nconfigFromNATS = true\n")
	if cfg.IgnoreRoomCase || cfg.PinPrompt || cfg.Users.PublicRooms != "^Public/" || strings.Count(notes, "unknown setting") != 1 {
		t.Errorf("got %+v\n%s", cfg, notes)
	}
	contains(t, notes, "settings from NATS are not imported")
}

func TestImportSpreedAtRoot(t *testing.T) {
	node, cfg, _ := loadSpreedConf(t, spreedConf+"mode = httpheader\n[http]\nbasePath = /\n"+
		"[app]\ncontentSecurityPolicy = default-src 'self';\n  img-src *\n[modules]\nscreensharing=0\npresentation=0\ncontacts=0\nroomlocking=0\n")
	for _, d := range node.Dialects {
		if d.Enabled && d.Listen != "127.0.0.1:8080" {
			t.Errorf("%s listens at %q", d.Name, d.Listen)
		}
	}
	if cfg.Users.Header != "x-users" || len(cfg.Modules) > 0 || cfg.ContentSecurityPolicy != "default-src 'self'; img-src *" {
		t.Errorf("got %+v", cfg)
	}
	_, out, notes := convertSpreed(t, spreedConf+"[https]\nlisten = :8443\ncertificate = a.crt\nkey = a.key\n")
	contains(t, out+notes, ":8443", "mode: files", "cert_file: /old/a.crt", "key_file: /old/a.key", "no equivalent: line 4: [http] listen")
}

func TestImportSpreedVariants(t *testing.T) {
	_, reference, _ := convertSpreed(t, spreedConf)
	wide, _ := binary.Append(nil, binary.LittleEndian, utf16.Encode([]rune("\ufeff"+spreedConf)))
	replace := func(pairs ...string) string { return strings.NewReplacer(pairs...).Replace(spreedConf) }
	for name, text := range map[string]string{
		"CRLF": replace("\n", "\r\n"), "CR": replace("\n", "\r"), "byte-order mark": "\ufeff" + spreedConf, "UTF-16": string(wide),
		"no final line break": strings.TrimSpace(spreedConf), "white space": replace("\n", " \t\n\n  ", " = ", "\u00a0=\t"),
		"colons": replace(" = ", ":"), "case": replace("[app]", "[ APP ]", "basePath", "BASEPATH", "true", "True"),
		"comments": replace("\n", " # a\nREM b\n"), "twice": spreedConf + spreedConf,
	} {
		if code, got, notes := convertSpreed(t, text); code != 0 || got != reference {
			t.Errorf("%s: exit code %d\n%s%s", name, code, got, notes)
		}
	}
}

func TestImportSpreedErrors(t *testing.T) {
	cutAt := func(s string) string { return spreedConf[:strings.Index(spreedConf, s)] }
	for message, text := range map[string]string{
		"larger than 1 MiB":             spreedConf + strings.Repeat(";\n", 1<<20),
		"more than 2000 settings":       strings.Repeat("a=b\n", 2001),
		"empty":                         "",
		"line 8 is invalid or cut off":  cutAt("pp]"),
		"cut off in line 9":             cutAt("\xbcro"),
		"encryptionSecret: missing":     cutAt("-of-32"),
		"16, 24 or 32 bytes":            cutAt("55\n"),
		"all clients could join":        cutAt("[users]"),
		"line 27: [users] enabled":      cutAt("ue\nmode"),
		"line 28: [users] mode":         cutAt("secret\nshared"),
		"sharedsecret_secret: missing":  cutAt("sharedsecret_"),
		"cannot read the access codes":  spreedConf + "[app]\ntokenFile = absent\n",
		"has no access codes":           spreedConf + "[app]\ntokenFile = " + write(t, "tokens.txt", "# none\n"),
		"[app] publicRooms":             spreedConf + "[app]\npublicRooms = (\n",
		"refers to itself":              spreedConf + "[app]\ntitle = %(title)s%(title)s\n",
		"line 30 is invalid or cut off": spreedConf + "hidden\n",
	} {
		if code, out, got := convertSpreed(t, text); code == 0 || out != "" || !strings.Contains(got, message) {
			t.Errorf("exit code %d and %q, want an error with %q", code, got, message)
		}
	}
	_, _, notes := convertSpreed(t, cutAt(`shared"`))
	contains(t, notes, "check that the value is not cut off")
}

func TestSpreedCertificateModeWarns(t *testing.T) {
	const warning = "no user can log in"
	_, _, notes := convertSpreed(t, spreedConf+"mode = certificate\n")
	contains(t, notes, warning)
	for mode, want := range map[string]bool{"certificate": true, "httpheader": false} {
		code, _, stderr := dragoman("config", "check", "--dialects-spreed-users-enabled=true", "--dialects-spreed-users-mode", mode)
		if code != 0 || strings.Contains(stderr, warning) != want {
			t.Errorf("%s: exit code %d: %s", mode, code, stderr)
		}
	}
}
