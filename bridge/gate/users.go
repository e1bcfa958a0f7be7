package gate

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net/mail"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"dragoman/bridge"
	"dragoman/config/textfile"
)

// Limits of a user file.
const (
	MaxUserFile = 16 << 20 // bytes
	maxUserLine = 64 << 10 // bytes
	maxUserName = bridge.MaxName
)

// Users authenticates the users listed in a file. Each line is "name:hash", with an argon2id or bcrypt hash as
// accepted by Check; plain text is refused. A display name and an email address may follow after white space. Each is
// optional, and so is a comment:
//
//	jmueller:$argon2id$… Jörg Müller <jmueller@example.org> # sales
//
// Blank lines and lines that start with "#" are ignored. The file is reloaded when it changes. If it is invalid
// then, the error is logged and the previous users stay in effect.
type Users struct {
	path string
	log  *slog.Logger

	firstStamps map[string]bool // see isCurrent

	mu    sync.Mutex
	known userTable
	stamp fileStamp
}

// userTable holds the users of a file by name. It is not modified after parsing.
type userTable map[string]userEntry

// match returns the user with exactly this name, or else all whose name or address equals it in any case.
func (t userTable) match(login string) (names []string) {
	if _, ok := t[login]; ok {
		return []string{login}
	}
	login = textfile.TrimBlank(login)
	for name, who := range t {
		if strings.EqualFold(name, login) || login != "" && strings.EqualFold(who.mail, login) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// ResolveLogin returns the name in the file for a login in another case, or for an address, if only one line matches. It
// returns any other login unchanged, also if g is no user file.
func ResolveLogin(g bridge.Gate, login string) string {
	if u, ok := g.(*Users); ok {
		if names := u.loadTable().match(login); len(names) == 1 {
			return names[0]
		}
	}
	return login
}

// userEntry is one user of the file.
type userEntry struct {
	hash       bridge.Secret
	name, mail string // may be empty
}

// fileStamp detects changes of a file.
type fileStamp struct {
	at   time.Time
	size int64
}

// NewUsers reads the file. An error names the invalid line and contains no secret.
func NewUsers(path string, log *slog.Logger) (*Users, error) {
	u := &Users{path: path, log: log}
	s, err := u.stat()
	if err != nil {
		return nil, err
	}
	u.stamp = s
	u.known, err = readUsers(path)
	u.firstStamps = u.known.collectStamps()
	return u, err
}

func (u *Users) stat() (fileStamp, error) {
	i, err := os.Stat(u.path)
	if err != nil {
		return fileStamp{}, fmt.Errorf("cannot read the user file: %w", err)
	}
	return fileStamp{i.ModTime(), i.Size()}, nil
}

func readUsers(path string) (userTable, error) {
	data, err := textfile.ReadBytes(path, MaxUserFile)
	if err != nil {
		return nil, fmt.Errorf("cannot read the user file: %w", err)
	}
	text, err := textfile.Decode(data)
	if err != nil {
		return nil, fmt.Errorf("cannot read the user file: %s: %w", path, err)
	}
	return parseUsers(path, text)
}

// findLineEnd returns the character that ends the lines of a text.
func findLineEnd(text string) string {
	if strings.Contains(text, "\r") && !strings.Contains(text, "\n") {
		return "\r"
	}
	return "\n"
}

func parseUsers(path, text string) (userTable, error) {
	all := userTable{}
	n := 0
	for line := range strings.SplitSeq(text, findLineEnd(text)) {
		n++
		if len(line) > maxUserLine {
			return nil, fmt.Errorf("%s:%d: %w", path, n, textfile.LongLine(maxUserLine))
		}
		line = textfile.TrimBlank(strings.ReplaceAll(line, "\u00a0", " "))
		if line == "" || line[0] == '#' {
			continue
		}
		name, who, err := parseUser(line)
		if err != nil {
			return nil, fmt.Errorf("%s:%d: %w", path, n, err)
		}
		if _, twice := all[name]; twice {
			return nil, fmt.Errorf("%s:%d: duplicate user %q", path, n, name)
		}
		all[name] = who
	}
	return all, nil
}

// parseUser parses one line. Names may contain colons, so the separator is the first colon that a hash follows.
func parseUser(line string) (name string, who userEntry, err error) {
	at := strings.LastIndexByte(line, ':')
	for i := range line {
		if rest := strings.TrimSpace(line[i+1:]); line[i] == ':' && isHash(rest) {
			at = i
			break
		}
	}
	if at <= 0 || at > maxUserName {
		return "", who, bridge.Errorf(bridge.BadRequest, "invalid line: expected name:hash, with a name of at most %d bytes", maxUserName)
	}
	hash, more, _ := strings.Cut(strings.Join(strings.Fields(line[at+1:]), " "), " ")
	if !isHash(hash) {
		return "", who, bridge.Errorf(bridge.BadRequest, "the password is neither an argon2id nor a bcrypt hash")
	}
	who.hash = bridge.Secret(hash)
	contact, ok := parseContact(cutComment(more))
	if !ok {
		return "", who, bridge.Errorf(bridge.BadRequest, "invalid name or address after the password hash; expected Jane Doe <jane@example.org>")
	}
	who.name, who.mail = truncateName(contact.Name), contact.Address
	return strings.TrimSpace(line[:at]), who, Valid(who.hash)
}

// cutComment removes a comment from the text after the hash. A comment starts with a word that starts with "#",
// outside quotes. The name in "Team #1 <team@example.org>" has no comment.
func cutComment(text string) string {
	quoted := false
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '\\' && quoted:
			i++
		case c == '"':
			quoted = !quoted && strings.Contains(text[i+1:], `"`)
		case c == '#' && !quoted && startsComment(text[:i], text[i+1:]):
			return strings.TrimSpace(text[:i])
		}
	}
	return text
}

// startsComment reports whether a "#" between two texts starts a comment.
func startsComment(before, after string) bool {
	numbered := before != "" && after != "" && '0' <= after[0] && after[0] <= '9'
	inName := numbered && !strings.Contains(before, "@") && strings.Contains(after, "<")
	return (before == "" || strings.HasSuffix(before, " ")) && !inName
}

// parseContact parses a display name, an email address, or both. Unlike RFC 5322, it needs neither quotes around
// a name with punctuation nor angle brackets around the address.
func parseContact(text string) (mail.Address, bool) {
	if a, err := mail.ParseAddress(text); err == nil {
		return *a, true
	}
	at := strings.LastIndexByte(text, '<')
	if at < 0 {
		at = strings.LastIndexByte(text, ' ') + 1
	}
	var contact mail.Address
	if strings.ContainsAny(text[at:], "<@") {
		a, err := mail.ParseAddress(text[at:])
		if err != nil {
			return contact, false
		}
		contact.Address, text = a.Address, strings.TrimSpace(text[:at])
	}
	contact.Name = text
	if name, err := strconv.Unquote(text); err == nil && text[0] == '"' {
		contact.Name = name
	}
	// Other participants see the name, so it must not be a second address or the hash of a joined line.
	return contact, !strings.ContainsAny(text, "<>@") && !strings.Contains(text, argonPrefix) && !strings.Contains(text, "$2")
}

// isHash reports whether a text starts like a password hash.
func isHash(s string) bool { return strings.HasPrefix(s, argonPrefix) || isBcrypt(s) }

// Admit implements bridge.Gate.
func (u *Users) Admit(_ context.Context, c bridge.Credentials) (bridge.Principal, error) {
	who, known := u.find(c.User)
	if !known {
		who.hash = dummyHash // takes the same time, so that timing does not reveal user names
	}
	if !Check(who.hash, c.Secret) || !known {
		return bridge.Principal{}, bridge.Errorf(bridge.Unauthenticated, "the user or the password is wrong")
	}
	return who.grant(c.User), nil
}

// Lookup returns the current account of a user without checking a password. It reports false if
// the user is not listed or u is nil.
func (u *Users) Lookup(name string) (bridge.Principal, bool) {
	if u == nil {
		return bridge.Principal{}, false
	}
	who, listed := u.find(name)
	if !listed {
		return bridge.Principal{}, false
	}
	return who.grant(name), true
}

// PasswordHash returns the stored hash of a user, or "" if the user is not listed.
func (u *Users) PasswordHash(name string) bridge.Secret {
	who, _ := u.find(name)
	return who.hash
}

func (u userEntry) grant(name string) bridge.Principal {
	return bridge.Principal{User: bridge.UserID(fileUserPrefix + name), Name: cmp.Or(u.name, name), Profile: profileOf(u.mail)}
}

// profileOf returns the profile for an email address that the operator supplied, or nil for none.
func profileOf(mail string) *bridge.Profile {
	if mail == "" {
		return nil
	}
	return &bridge.Profile{Mail: mail, MailVerified: true}
}

// dummyHash is the hash of a random password that was discarded.
const dummyHash bridge.Secret = "$argon2id$v=19$m=19456,t=2,p=1$AAECAwQFBgcICQoLDA0ODw$5E8Uik1uCFdJmjIJFJwwVfeXPy3o4B7AJOTFJxC1qLY"

// Failed implements bridge.Gate. It does nothing; see LoginLimiter.
func (*Users) Failed(bridge.Credentials) {}

// ListUsers returns the IDs of all users, in no order.
func (u *Users) ListUsers() (ids []bridge.UserID) {
	for name := range u.loadTable() {
		ids = append(ids, bridge.UserID(fileUserPrefix+name))
	}
	return ids
}

// ListUnknownAddresses returns those of the mail addresses that no user has.
func (u *Users) ListUnknownAddresses(addresses []string) []string {
	known := map[string]bool{}
	for _, who := range u.loadTable() {
		known[strings.ToLower(who.mail)] = true
	}
	return slices.DeleteFunc(slices.Clone(addresses), func(address string) bool { return known[strings.ToLower(address)] })
}

func (u *Users) find(name string) (userEntry, bool) {
	who, ok := u.loadTable()[name]
	return who, ok
}

// loadTable returns the users, after reloading the file if it has changed.
func (u *Users) loadTable() userTable {
	u.mu.Lock()
	defer u.mu.Unlock()
	if now, err := u.stat(); now != u.stamp { // zero after an error, which is logged once
		u.stamp = now
		if err == nil {
			var all userTable
			if all, err = readUsers(u.path); err == nil {
				u.known = all
			}
		}
		if err != nil {
			u.log.Warn("user file reload failed; keeping the previous users", "err", err)
		}
	}
	return u.known
}
