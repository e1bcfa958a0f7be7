package gate

import (
	"crypto/rand"
	"crypto/subtle"
	"encoding/base64"
	"fmt"
	"runtime"
	"strings"

	"golang.org/x/crypto/argon2"
	"golang.org/x/crypto/bcrypt"

	"dragoman/bridge"
)

// semaphore limits how many functions run concurrently.
type semaphore chan struct{}

func (s semaphore) run(f func()) {
	s <- struct{}{}
	defer func() { <-s }()
	f()
}

// hashSlots limits concurrent hash computations to the number of CPUs. More would only use memory and slow down
// everything else. It is global because the CPUs are shared by the whole process.
var hashSlots = make(semaphore, runtime.NumCPU())

// Cost limits of a stored hash. Users set room passwords, and one may look like an expensive hash.
const (
	maxMemory = 256 << 10 // KiB
	maxTime   = 10
	maxLanes  = 16
	maxCost   = 14 // of bcrypt
)

// Check compares a stored secret with one that was given. The stored one is plain
// text, a bcrypt hash ("$2a$…", "$2b$…", "$2y$…"), or an argon2id hash in PHC form
// ("$argon2id$v=19$m=…,t=…,p=…$salt$hash", RFC 9106). Plain text is compared in
// constant time. A hash that is malformed or costs too much matches nothing; see
// Valid.
func Check(stored, given bridge.Secret) (same bool) {
	switch s := string(stored); {
	case strings.HasPrefix(s, argonPrefix):
		a, err := parseArgon(s)
		if err != nil {
			return false
		}
		hashSlots.run(func() { same = subtle.ConstantTimeCompare(a.sum, a.hash(given)) == 1 })
	case isBcrypt(s):
		if checkBcrypt(s) != nil {
			return false
		}
		hashSlots.run(func() { same = bcrypt.CompareHashAndPassword([]byte(s), []byte(given)) == nil })
	default:
		same = bridge.EqualSecrets(stored, given)
	}
	return same
}

// Valid returns an error if a stored secret looks like a hash but is malformed or too expensive. It is for
// configuration checks. The error does not contain the secret.
func Valid(stored bridge.Secret) error {
	switch s := string(stored); {
	case strings.HasPrefix(s, argonPrefix):
		_, err := parseArgon(s)
		return err
	case isBcrypt(s):
		return checkBcrypt(s)
	}
	return nil
}

// Hash hashes a secret for storage, with argon2id and the parameters that OWASP recommends for servers (19 MiB, 2
// passes, 1 lane).
func Hash(secret bridge.Secret) bridge.Secret {
	a := argon{memory: 19 << 10, time: 2, lanes: 1, salt: make([]byte, 16), sum: make([]byte, 32)}
	rand.Read(a.salt) // never fails since Go 1.24
	hashSlots.run(func() { a.sum = a.hash(secret) })
	return bridge.Secret(fmt.Sprintf("%sv=%d$%s$%s$%s", argonPrefix, argon2.Version,
		a.parameters(), phc().EncodeToString(a.salt), phc().EncodeToString(a.sum)))
}

const argonPrefix = "$argon2id$"

// argon is an argon2id hash with its parameters.
type argon struct {
	memory, time uint32 // KiB, passes
	lanes        uint8
	salt, sum    []byte
}

func (a argon) hash(given bridge.Secret) []byte {
	return argon2.IDKey([]byte(given), a.salt, a.time, a.memory, a.lanes, uint32(len(a.sum)))
}

// affordable reports whether the hash is cheap enough to compute for every login attempt.
func (a argon) affordable() bool {
	return a.memory >= 8 && a.memory <= maxMemory && a.time >= 1 && a.time <= maxTime && a.lanes >= 1 && a.lanes <= maxLanes
}

func (a argon) parameters() string { return fmt.Sprintf("m=%d,t=%d,p=%d", a.memory, a.time, a.lanes) }

// phc returns the base64 encoding of PHC strings, which has no padding.
func phc() *base64.Encoding { return base64.RawStdEncoding.Strict() }

// parseArgon parses an argon2id hash in PHC form.
func parseArgon(s string) (a argon, err error) {
	parts := strings.Split(strings.TrimPrefix(s, argonPrefix), "$")
	if len(parts) != 4 {
		return a, bridge.Errorf(bridge.BadRequest, "malformed argon2id hash: expected a version, parameters, a salt and a hash value")
	}
	if parts[0] != fmt.Sprintf("v=%d", argon2.Version) {
		return a, bridge.Errorf(bridge.BadRequest, "the argon2id hash must have version %d", argon2.Version)
	}
	if _, err := fmt.Sscanf(parts[1], "m=%d,t=%d,p=%d", &a.memory, &a.time, &a.lanes); err != nil || parts[1] != a.parameters() {
		return a, bridge.Errorf(bridge.BadRequest, "the parameters of the argon2id hash must have the form m=…,t=…,p=…")
	}
	if !a.affordable() {
		return a, bridge.Errorf(bridge.BadRequest, "the cost of the argon2id hash must be between m=8,t=1,p=1 and m=%d,t=%d,p=%d", maxMemory, maxTime, maxLanes)
	}
	if a.salt, err = phc().DecodeString(parts[2]); err != nil || len(a.salt) < 8 {
		return a, bridge.Errorf(bridge.BadRequest, "the salt of the argon2id hash must be at least 8 bytes in base64")
	}
	if a.sum, err = phc().DecodeString(parts[3]); err != nil || len(a.sum) < 16 || len(a.sum) > 64 {
		return a, bridge.Errorf(bridge.BadRequest, "the value of the argon2id hash must be 16 to 64 bytes in base64")
	}
	return a, nil
}

func isBcrypt(s string) bool {
	return strings.HasPrefix(s, "$2a$") || strings.HasPrefix(s, "$2b$") || strings.HasPrefix(s, "$2y$")
}

func checkBcrypt(s string) error {
	cost, err := bcrypt.Cost([]byte(s))
	if err != nil {
		return bridge.Errorf(bridge.BadRequest, "the bcrypt hash is malformed")
	}
	if cost > maxCost {
		return bridge.Errorf(bridge.BadRequest, "the bcrypt hash costs too much: at most %d", maxCost)
	}
	return nil
}
