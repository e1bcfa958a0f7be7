package config

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"reflect"
	"slices"
	"strings"
)

// nodeKeys lists the sections and keys that may differ between the nodes of a cluster. The rooms have their own comparison.
func nodeKeys() []string {
	return []string{
		"admin", "cluster", "data_dir", "drain", "http", "load", "log", "media", "relay", "rooms", "runtime", "sip", "store", "tls",
		"traces", "transcripts", "limits.connections", "limits.peer_connections", "limits.rooms", "limits.unused_rooms", "mail.hello",
		"recorder.ffmpeg", "recorder.max_active", "recorder.max_queued", "recorder.min_free", "whip.max_sessions",
	}
}

// isSharedKey reports whether a key should have the same value on all nodes.
func isSharedKey(path string) bool {
	switch path {
	case "admin.keys", "http.public_url", "http.return_to", "media.max_bitrate", "media.max_speakers", "sip.number", "sip.show_numbers", "sip.start_muted":
		return true
	}
	covers := func(key string) bool { return path == key || strings.HasPrefix(path, key+".") }
	return !slices.ContainsFunc(nodeKeys(), covers) && !strings.HasSuffix(path, "listen")
}

// DigestShared returns an HMAC of the value of each key that should be the same on all nodes. Without the secret, a digest
// cannot confirm a guess of the value. Of a file name, only its presence counts. The dialects' secret files are read again.
func (c *Config) DigestShared(sections []Section, secret []byte) (map[string]string, error) {
	all := leaves(reflect.ValueOf(c).Elem(), "")
	for _, s := range sections {
		more, err := c.listDialectKeys(s)
		if err != nil {
			return nil, err
		}
		all = append(all, more...)
	}
	digests := map[string]string{}
	for _, l := range all {
		if isSharedKey(l.path) {
			mac := hmac.New(sha256.New, secret)
			mac.Write([]byte(l.path + "=" + formatForDigest(l)))
			digests[l.path] = hex.EncodeToString(mac.Sum(nil)[:8])
		}
	}
	return digests, nil
}

// listDialectKeys returns a dialect's keys with their defaults. A disabled dialect has only the key "enabled".
func (c *Config) listDialectKeys(s Section) ([]leaf, error) {
	path, d := join("dialects", s.Name), Dialect{Name: s.Name, Enabled: c.Dialects == nil}
	if i := slices.IndexFunc(c.Dialects, func(o Dialect) bool { return o.Name == s.Name }); i >= 0 {
		d = c.Dialects[i]
	}
	if !d.Enabled {
		return []leaf{{join(path, "enabled"), reflect.ValueOf(false)}}, nil
	}
	all, own := leaves(reflect.ValueOf(d), path), s.ownDefaults()
	if !own.IsValid() {
		return all, nil
	}
	err := c.Section(s.Name)(own.Addr().Interface())
	return append(all, leaves(own, path)...), err
}

// formatForDigest returns a value as text, including its secrets. It omits the unset keys of a list's entries, because the
// next release may have more of them.
func formatForDigest(l leaf) string {
	var parts []string
	switch v := l.value; {
	case v.IsZero():
	case isPathKey(l.path) || l.path == "lobby.logo":
		return "set"
	case v.Kind() == reflect.String:
		return v.String()
	case v.Kind() == reflect.Slice:
		for i := range v.Len() {
			parts = append(parts, formatForDigest(leaf{l.path, v.Index(i)}))
		}
	case isSection(v.Type()):
		for _, inner := range leaves(v, l.path) {
			if text := formatForDigest(inner); text != "" {
				parts = append(parts, inner.path, text)
			}
		}
	default:
		return fmt.Sprint(v.Interface())
	}
	if len(parts) == 0 {
		return ""
	}
	return fmt.Sprintf("%q", parts)
}
