package config

import (
	"fmt"
	"os"
	"strings"

	"github.com/spf13/pflag"
)

// Files returns the files that the configuration refers to, by key. The configuration file itself has the key "".
func (l *Loaded) Files() map[string]string {
	out := map[string]string{}
	if l.in.doc != nil {
		out[""] = l.in.doc.name
		filesIn(l.in.doc.values, "", out)
	}
	for _, env := range l.in.known {
		if name := os.Getenv(env); name != "" && strings.HasSuffix(env, "_FILE") {
			out[env] = name
		}
	}
	if l.in.flags != nil {
		l.in.flags.Visit(func(f *pflag.Flag) {
			if strings.HasSuffix(f.Name, "-file") && f.Value.String() != "" {
				out["--"+f.Name] = f.Value.String()
			}
		})
	}
	return out
}

func filesIn(value any, path string, out map[string]string) {
	switch v := value.(type) {
	case map[string]any:
		for key, inner := range v {
			filesIn(inner, join(path, key), out)
		}
	case []any:
		for i, inner := range v {
			filesIn(inner, fmt.Sprintf("%s[%d]", path, i), out)
		}
	case string:
		if strings.HasSuffix(path, "_file") && v != "" {
			out[path] = v
		}
	}
}

// HasInlineSecret reports whether the configuration file itself contains a secret.
func (l *Loaded) HasInlineSecret() bool {
	if l.in.doc == nil {
		return false
	}
	return containsSecret(l.in.doc.values)
}

// secretKeys are the last segments of the keys whose values are secret.
var secretKeys = []string{"secret", "password", "key", "previous_key", "pin", "codes", "listener", "speaker", "moderator", "callback_secret", "introspect_secret"}

func containsSecret(value any) bool {
	switch v := value.(type) {
	case map[string]any:
		for key, inner := range v {
			text, is := inner.(string)
			for _, secret := range secretKeys {
				if is && text != "" && key == secret {
					return true
				}
			}
			if is && key == "url" && strings.Contains(text, "@") || containsSecret(inner) { // a database URL with a password
				return true
			}
		}
	case []any:
		for _, inner := range v {
			if containsSecret(inner) {
				return true
			}
		}
	}
	return false
}
