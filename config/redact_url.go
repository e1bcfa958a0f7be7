package config

import (
	"regexp"
	"slices"
)

// urlParts matches a URL's scheme, user information, host, and the rest. It also matches URLs that do not parse.
var urlParts = regexp.MustCompile(`(?s)^(\s*[A-Za-z][A-Za-z0-9+.-]*://)([^/?#]*@)?([^/?#]*)(.*)$`)

// isSentToClients reports whether a key's value is public, so that a URL in it has no secret path or query.
func isSentToClients(name string) bool {
	return slices.Contains([]string{"about", "avatar_prefix", "frontend_url", "issuer", "join_url", "plugin", "target_url", "title"}, name)
}

// redactURLs hides the parts that can be a credential in each URL of a key's plain value.
func redactURLs(name string, v any) any {
	if list, ok := v.([]any); ok {
		for i := range list {
			list[i] = redactURLs(name, list[i])
		}
	}
	text, _ := v.(string)
	parts := urlParts.FindStringSubmatch(text)
	if parts == nil {
		return v
	}
	scheme, user, host, rest := parts[1], parts[2], parts[3], parts[4]
	if user != "" {
		user = redacted + "@"
	}
	if len(rest) > 1 && !isSentToClients(name) {
		rest = "/" + redacted
	}
	return scheme + user + host + rest
}

// isRedactedURL reports whether text was copied from the result of redactURLs.
func isRedactedURL(text string) bool {
	parts := urlParts.FindStringSubmatch(text)
	return parts != nil && (parts[2] == redacted+"@" || parts[4] == "/"+redacted)
}
