//go:build !race || long

package main

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"database/sql"
	"encoding/base64"
	"fmt"
	"maps"
	"net"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"dragoman/dialects/sip/siptest"
)

// installPreviousData returns an installation with a copy of the previous release's data.
func installPreviousData(t *testing.T) *installation {
	n := newInstallation(t)
	n.check(os.CopyFS(n.vars["data"], os.DirFS(previousData+"data")))
	maps.Copy(n.vars, parseJSON[map[string]string](t, read(t, previousData, "manifest.json")))
	n.redateCheckpoints()
	return n
}

// redateCheckpoints makes the release's node seem to have stopped just now, because a meeting is over after an hour.
// It uses no code of this build, so the records keep the release's form.
func (n *installation) redateCheckpoints() {
	key, _ := hkdf.Key(sha256.New, []byte(releaseKey), nil, "dragoman store seal", 32)
	block, _ := aes.NewCipher(key)
	aead, _ := cipher.NewGCMWithRandomNonce(block)
	db, err := sql.Open("sqlite", n.expand("$data/dragoman.db"))
	n.check(err)
	defer db.Close()
	var rows string
	n.check(db.QueryRow(`SELECT json_group_object(hash, value) FROM tickets WHERE hash LIKE 'room %'`).Scan(&rows))
	for hash, value := range parseJSON[map[string]string](n.T, rows) {
		encrypted, _ := base64.RawStdEncoding.DecodeString(strings.TrimPrefix(value, "1."))
		plain, err := aead.Open(nil, nil, encrypted, []byte("ticket "+hash))
		n.check(err)
		plain = regexp.MustCompile(`"saved":"[^"]+"`).ReplaceAll(plain, fmt.Appendf(nil, `"saved":%q`, time.Now().Format(time.RFC3339Nano)))
		value = "1." + base64.RawStdEncoding.EncodeToString(aead.Seal(nil, nil, plain, []byte("ticket "+hash)))
		_, err = db.Exec(`UPDATE tickets SET value = $1, expires = $2 WHERE hash = $3`, value, time.Now().Add(time.Hour).UnixMicro(), hash)
		n.check(err)
	}
}

func TestPreviousData(t *testing.T) {
	n := installPreviousData(t)
	n.do("dragoman store backup $tmp/before-upgrade.backup")
	n.do("dragoman config check")
	n.start(thisBuild)
	n.useData()
}

// useData uses everything that writeData has stored.
func (n *installation) useData() {
	n.do("dragoman store check")
	n.rejoinBoard()
	n.visit("snapshot", "Lena", `"room": "hall"`).shows("chat.0.text", "said before the upgrade")
	n.publish("Cleo", "hall", "")
	n.await("GET /api/v1/rooms/hall", `"silenced"`)

	n.vars["cookie"] = n.vars["signedOut"]
	contains(n.T, n.try("GET /lobby/home/api/rooms").status, "401")
	n.vars["cookie"] = n.vars["janeCookie"]
	contains(n.T, n.do("GET /lobby/home/api/meetings?from=2099-01-01T00:00:00Z").text, "Planning")
	n.useCodes("snapshot", "hostCode", "gusCode", "joeCode")
	n.useCodes("refused", "revokedHostCode")
	n.usePINs("roomPIN", "gusPIN", "joePIN")

	if sum := sha256.Sum256([]byte(n.do("GET /api/v1/recorder/$recording/files/mix.ogg").text)); fmt.Sprintf("%x", sum) != n.vars["recordingSum"] {
		n.Error("the recording has changed")
	}
	n.vars["cookie"] = n.expand("dragoman_recording=$playerKey")
	n.do("GET /recordings/$recording/media")
	contains(n.T, n.do("dragoman history --name rita").text, n.vars["call"])
	contains(n.T, n.do("GET /api/v1/history/$call").text, "Rita", "up_kbps")
}

// rejoinBoard returns to a meeting with a waiting room, which was running when the node stopped.
func (n *installation) rejoinBoard() {
	const byLink = `"room": "board", "password": "$guestLink"`
	n.visit("snapshot", "Ada", byLink).shows("self.consent", "no")
	n.visit("snapshot", "Ben", byLink).shows("self.moderator", "true")
	n.visit("refused", "Eve", byLink)
	n.visit("waiting", "Kim", byLink)
	n.visit("waiting", "Walt", byLink)
	n.visit("waiting", "Nina", `"room": "board", "password": "open sesame"`)
	n.visit("refused", "Otto", `"room": "board", "password": "$revokedLink"`)
	n.visit("snapshot", "Mona", `"room": "board", "password": "$moderatorLink"`).shows("self.moderator", "true")

	n.visit("snapshot", "Ida", `"room": "locked", "password": "open sesame"`)
	n.visit("refused", "Nina", `"room": "locked", "password": "open sesame"`)
}

func (n *installation) useCodes(want string, codes ...string) {
	n.Helper()
	for _, code := range codes {
		n.visit(want, code, `"invite": "$`+code+`"`)
	}
}

// usePINs calls the scheduled meeting.
func (n *installation) usePINs(pins ...string) {
	n.Helper()
	hasCaller := func() bool { return strings.Contains(n.try("GET /api/v1/rooms/$planning").text, `"sip"`) }
	for _, pin := range pins {
		conn, err := net.Dial("tcp", n.ports.SIP)
		n.check(err)
		phone := siptest.NewPhone(n.T, conn, "+49301234567", "100")
		phone.Call()
		phone.Press(n.vars["dialInID"] + n.vars[pin])
		wait(n.T, "the caller with "+pin, hasCaller)
		phone.Do(200, "BYE", "")
		wait(n.T, "the end of the call", func() bool { return !hasCaller() })
	}
}
