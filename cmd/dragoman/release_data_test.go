//go:build !race || long

package main

import (
	"bytes"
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
	"path"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"dragoman/bridge/notify/smtptest"
	"dragoman/dialects/sip/siptest"
)

// installData returns an installation with a copy of a release's data.
func installData(t *testing.T, dir string) *installation {
	n := newInstallation(t)
	n.check(os.CopyFS(n.vars["data"], os.DirFS(dir+"data")))
	maps.Copy(n.vars, parseJSON[map[string]string](t, read(t, dir, "manifest.json")))
	n.redateStore(time.Now())
	return n
}

// redateStore makes the release's node seem to have stopped at the given time, because a meeting is over after an hour, and a
// failed invitation expires after a week. It uses no code of this build, so the records keep the release's form.
func (n *installation) redateStore(stopped time.Time) {
	key, _ := hkdf.Key(sha256.New, []byte(releaseKey), nil, "dragoman store seal", 32)
	block, _ := aes.NewCipher(key)
	aead, _ := cipher.NewGCMWithRandomNonce(block)
	db, err := sql.Open("sqlite", n.expand("$data/dragoman.db"))
	n.check(err)
	defer db.Close()
	_, err = db.Exec(`UPDATE letters SET written = $1, queued = $1, due = due - queued + $1 WHERE holder = 'failed'`, stopped.UnixMicro())
	n.check(err)
	var rows string
	n.check(db.QueryRow(`SELECT json_group_object(hash, value) FROM tickets WHERE hash LIKE 'room %' OR hash LIKE 'kept %' OR hash LIKE 'bans %'`).Scan(&rows))
	for hash, value := range parseJSON[map[string]string](n.T, rows) {
		encrypted, _ := base64.RawStdEncoding.DecodeString(strings.TrimPrefix(value, "1."))
		plain, err := aead.Open(nil, nil, encrypted, []byte("ticket "+hash))
		n.check(err)
		plain = redate(plain, stopped)
		value = "1." + base64.RawStdEncoding.EncodeToString(aead.Seal(nil, nil, plain, []byte("ticket "+hash)))
		_, err = db.Exec(`UPDATE tickets SET value = $1, expires = $2 WHERE hash = $3`, value, time.Now().Add(time.Hour).UnixMicro(), hash)
		n.check(err)
	}
}

// redate sets the time of a checkpoint, and shifts its absences and the times of its poll by the same amount.
func redate(checkpoint []byte, to time.Time) []byte {
	saved, _ := time.Parse(time.RFC3339Nano, stepResult{text: string(checkpoint)}.get("saved"))
	checkpoint = regexp.MustCompile(`"absence":\{[^}]*`).ReplaceAllFunc(checkpoint, func(absence []byte) []byte {
		return regexp.MustCompile(`\d{19}`).ReplaceAllFunc(absence, func(digits []byte) []byte {
			stamp, _ := strconv.ParseInt(string(digits), 10, 64)
			return strconv.AppendInt(nil, stamp+int64(to.Sub(saved)), 10)
		})
	})
	for _, field := range []string{"started", "ends"} {
		text := stepResult{text: string(checkpoint)}.get("meeting.poll.value." + field)
		if at, err := time.Parse(time.RFC3339Nano, text); err == nil {
			checkpoint = bytes.ReplaceAll(checkpoint, []byte(text), at.Add(to.Sub(saved)).AppendFormat(nil, time.RFC3339Nano))
		}
	}
	return regexp.MustCompile(`"saved":"[^"]+"`).ReplaceAll(checkpoint, fmt.Appendf(nil, `"saved":%q`, to.Format(time.RFC3339Nano)))
}

func forEachRelease(t *testing.T, test func(t *testing.T, dir string)) {
	for _, dir := range []string{data040, data050, data060, data070, data080, data090, data0100, previousData} {
		t.Run(path.Base(dir), func(t *testing.T) { test(t, dir) })
	}
}

func TestPreviousData(t *testing.T) {
	forEachRelease(t, func(t *testing.T, dir string) {
		n := installData(t, dir)
		n.do("dragoman store backup $tmp/before-upgrade.backup")
		n.do("dragoman config check")
		n.start(thisBuild)
		n.useAllData(dir)
	})
}

// TestPreviousBackup restores the release's backup on a host that has only the recordings and the user file.
func TestPreviousBackup(t *testing.T) {
	n := installData(t, previousData)
	n.check(os.Remove(n.expand("$data/dragoman.db")))
	n.check(os.Remove(n.expand("$data/identity.key")))
	n.do("dragoman store check " + previousData + "dragoman.backup")
	n.do("dragoman store restore " + previousData + "dragoman.backup")
	n.redateStore(time.Now())
	n.start(thisBuild)
	n.useAllData(previousData)
}

// useAllData uses everything that a release's data has.
func (n *installation) useAllData(dir string) {
	n.useData()
	if dir != data040 {
		n.useLastingData()
	}
	if hasHostsData(dir) {
		n.useHostsData()
	}
	if dir == data070 || hasClassData(dir) {
		n.useGroupsData()
	}
	if hasSignedInGuests(dir) {
		n.useSignedInGuests()
	}
	if hasClassData(dir) {
		n.useClassData(hasSignedInGuests(dir))
	}
	if hasFailedInvitation(dir) {
		n.useFailedInvitation(smtptest.Unknown)
	}
}

// useData uses the part of writeData that the data of 0.4.0 has too.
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
