package gate

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net/mail"
	"os"
	"strings"
	"sync"
	"time"

	"dragoman/bridge"
)

// Bounds of a file of users.
const (
	maxUserFile = 16 << 20 // bytes
	maxUserName = bridge.MaxName
)

// Users lets in those who are in a file with a hash of their password. A line is
// "name:hash", with an argon2id or a bcrypt hash as Check takes it; plain text is
// refused. Behind a blank there may be who that is, as in a mail:
//
//	jmueller:$argon2id$… Jörg Müller <jmueller@example.org>
//
// Blank lines and those that begin with "#" say nothing. The file is read again when it
// has changed; one that cannot be used then leaves everything as it was, and is logged.
type Users struct {
	path string
	log  *slog.Logger

	mu    sync.Mutex
	known map[string]person
	stamp stamp
}

// person is what the file says of a user.
type person struct {
	hash       bridge.Secret
	name, mail string // may be empty
}

// stamp tells whether a file has changed.
type stamp struct {
	at   time.Time
	size int64
}

// NewUsers reads the file. The error names the line that is wrong, and no secret.
func NewUsers(path string, log *slog.Logger) (*Users, error) {
	u := &Users{path: path, log: log}
	s, err := u.stat()
	if err != nil {
		return nil, err
	}
	u.stamp = s
	u.known, err = readUsers(path)
	return u, err
}

func (u *Users) stat() (stamp, error) {
	i, err := os.Stat(u.path)
	if err != nil {
		return stamp{}, fmt.Errorf("the file of users: %w", err)
	}
	if i.Size() > maxUserFile {
		return stamp{}, fmt.Errorf("the file of users: more than %d bytes", maxUserFile)
	}
	return stamp{i.ModTime(), i.Size()}, nil
}

func readUsers(path string) (map[string]person, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("the file of users: %w", err)
	}
	text, err := bridge.DecodeText(data)
	if err != nil {
		return nil, fmt.Errorf("the file of users: %s: %w", path, err)
	}
	all := map[string]person{}
	lines := bufio.NewScanner(strings.NewReader(text))
	for n := 1; lines.Scan(); n++ {
		line := bridge.TrimBlank(strings.ReplaceAll(lines.Text(), "\u00a0", " "))
		if line == "" || line[0] == '#' {
			continue
		}
		name, who, err := parseUser(line)
		if err != nil {
			return nil, fmt.Errorf("%s:%d: %w", path, n, err)
		}
		if _, twice := all[name]; twice {
			return nil, fmt.Errorf("%s:%d: %q is there twice", path, n, name)
		}
		all[name] = who
	}
	if err := lines.Err(); err != nil {
		return nil, fmt.Errorf("the file of users: %w", err)
	}
	return all, nil
}

// parseUser reads one line. Names may have colons, so the hash is what looks like one.
func parseUser(line string) (name string, who person, err error) {
	at := strings.LastIndexByte(line, ':')
	for i := range line {
		if rest := strings.TrimSpace(line[i+1:]); line[i] == ':' && isHash(rest) {
			at = i
			break
		}
	}
	if at <= 0 || at > maxUserName {
		return "", who, bridge.Errorf(bridge.BadRequest, "a line is name:hash, and a name has at most %d bytes", maxUserName)
	}
	hash, more, _ := strings.Cut(strings.TrimSpace(line[at+1:]), " ")
	if !isHash(hash) {
		return "", who, bridge.Errorf(bridge.BadRequest, "the password is neither an argon2id nor a bcrypt hash")
	}
	who.hash = bridge.Secret(hash)
	if more = strings.TrimSpace(more); more != "" {
		a, err := mail.ParseAddress(more)
		if err != nil {
			return "", who, bridge.Errorf(bridge.BadRequest, "behind the hash is not who that is: Jane Doe <jane@example.org>")
		}
		who.name, who.mail = short(a.Name), a.Address
	}
	return strings.TrimSpace(line[:at]), who, Valid(who.hash)
}

// isHash reports whether a text begins like the hash of a password.
func isHash(s string) bool { return strings.HasPrefix(s, argonPrefix) || isBcrypt(s) }

// Admit implements bridge.Gate.
func (u *Users) Admit(_ context.Context, c bridge.Credentials) (bridge.Grant, error) {
	who, known := u.find(c.User)
	if !known {
		who.hash = nobody // takes as long, so that names cannot be guessed
	}
	if !Check(who.hash, c.Secret) || !known {
		return bridge.Grant{}, bridge.Errorf(bridge.Unauthenticated, "the user or the password is wrong")
	}
	return who.grant(c.User), nil
}

// Lookup returns the current account of a user without checking a password. It reports false if
// the user is not listed or u is nil.
func (u *Users) Lookup(name string) (bridge.Grant, bool) {
	if u == nil {
		return bridge.Grant{}, false
	}
	who, listed := u.find(name)
	if !listed {
		return bridge.Grant{}, false
	}
	return who.grant(name), true
}

func (p person) grant(name string) bridge.Grant {
	return bridge.Grant{User: bridge.UserID(fileUserPrefix + name), Name: cmp.Or(p.name, name), Profile: profileOf(p.mail)}
}

// profileOf is what an operator says of a user; nil: nothing.
func profileOf(mail string) *bridge.Profile {
	if mail == "" {
		return nil
	}
	return &bridge.Profile{Mail: mail, MailVerified: true}
}

// nobody is the hash of a random text that was not kept.
const nobody bridge.Secret = "$argon2id$v=19$m=19456,t=2,p=1$AAECAwQFBgcICQoLDA0ODw$5E8Uik1uCFdJmjIJFJwwVfeXPy3o4B7AJOTFJxC1qLY"

// Failed implements bridge.Gate. Brakes are elsewhere.
func (*Users) Failed(bridge.Credentials) {}

// find returns what the file says of a user now.
func (u *Users) find(name string) (person, bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if now, err := u.stat(); now != u.stamp { // zero after an error, which is logged once
		u.stamp = now
		if err == nil {
			var all map[string]person
			if all, err = readUsers(u.path); err == nil {
				u.known = all
			}
		}
		if err != nil {
			u.log.Warn("the users are as they were", "err", err)
		}
	}
	who, ok := u.known[name]
	return who, ok
}
