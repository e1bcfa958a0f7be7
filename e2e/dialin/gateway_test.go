//go:build long

package dialin

import (
	"encoding/binary"
	"fmt"
	"math"
	"net"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/pion/rtcp"
	"github.com/zaf/g711"

	"dragoman/config"
	"dragoman/dialects/admin"
	"dragoman/dialects/sip/siptest"
	"dragoman/e2e/node"
	"dragoman/e2e/testkit"
)

// keyTones returns PCMA with 100 ms of each digit's tone, and pauses of 100 ms.
func keyTones(digits string) (pcma []byte) {
	for _, digit := range digits {
		key := strings.IndexRune("123456789*0#", digit)
		row, column := []float64{697, 770, 852, 941}[key/3], []float64{1209, 1336, 1477}[key%3]
		for i := range 1600 {
			phase := 2 * math.Pi * float64(min(i, 800)%800) / 8000
			pcma = append(pcma, g711.EncodeAlawFrame(int16(6000*(math.Sin(row*phase)+math.Sin(column*phase)))))
		}
	}
	return pcma
}

// The gateway waits for the server's RTP, sends the PIN as tones, and then sends only RTCP.
func TestGatewayWithTonesAndSilenceSuppression(t *testing.T) {
	const rtpTimeout = 2 * time.Second
	n := node.Start(t, node.Options{Config: func(c *config.Config) { listenForCalls(c); c.SIP.RTPTimeout = rtpTimeout }})
	operator, number := openRoom(t, n)
	listen := func() (*net.UDPConn, int) {
		c, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
		must(t, err)
		t.Cleanup(func() { c.Close() })
		must(t, c.SetDeadline(time.Now().Add(testkit.Timeout)))
		return c, c.LocalAddr().(*net.UDPAddr).Port
	}
	media, mediaPort := listen()
	control, controlPort := listen()
	conn, err := net.Dial("udp", n.Ports().SIP)
	must(t, err)
	phone := siptest.NewPhone(t, conn, "49301234567", number.ID)
	answer := phone.Do(200, "INVITE", strings.Replace(siptest.Offer(fmt.Sprint("rtcp:", controlPort)), "audio 9", fmt.Sprint("audio ", mediaPort), 1))
	port, _ := strconv.Atoi(string(regexp.MustCompile(`m=audio (\d+)`).FindSubmatch(answer.Body())[1]))

	buf := make([]byte, 1500)
	_, serverRTP, err := media.ReadFromUDP(buf)
	must(t, err)
	size, serverRTCP, err := control.ReadFromUDP(buf)
	must(t, err)
	must(t, new(rtcp.CompoundPacket).Unmarshal(buf[:size]))
	if serverRTP.Port != port || serverRTCP.Port != port+1 {
		t.Fatalf("RTP from %v and RTCP from %v for the port %d", serverRTP, serverRTCP, port)
	}

	tick, tones := time.Tick(20*time.Millisecond), keyTones(number.PIN)
	for seq := range uint32(len(tones) / 160) {
		<-tick
		header := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint32(nil, 0x8008<<16|seq), uint64(seq*160)<<32|1)
		_, err := media.WriteToUDP(append(header, tones[seq*160:][:160]...), serverRTP)
		must(t, err)
	}
	report, err := rtcp.ReceiverReport{SSRC: 1}.Marshal()
	must(t, err)
	for end := time.Now().Add(2 * rtpTimeout); time.Now().Before(end); <-tick {
		_, err := control.WriteToUDP(report, serverRTCP)
		must(t, err)
	}
	awaitCaller(t, operator, "is still in the room", func(admin.Participant) bool { return true })
	phone.Accept("BYE", "") // without RTCP
}
