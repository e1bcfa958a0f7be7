package sdkhook

import (
	"errors"
	"net"
	"testing"
	"testing/synctest"

	"github.com/pion/srtp/v3"
	"github.com/pion/webrtc/v4"
)

func TestCloseWithBlockedReaders(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		must := func(errs ...error) {
			t.Helper()
			if err := errors.Join(errs...); err != nil {
				t.Fatal(err)
			}
		}
		key, salt := make([]byte, 16), make([]byte, 14)
		config := &srtp.Config{
			Profile: srtp.ProtectionProfileAes128CmHmacSha1_80,
			Keys:    srtp.SessionKeys{LocalMasterKey: key, LocalMasterSalt: salt, RemoteMasterKey: key, RemoteMasterSalt: salt},
		}
		receive := func(packet []byte, err error) net.Conn {
			must(err)
			local, remote := net.Pipe()
			go remote.Write(packet)
			return local
		}
		sender, err := srtp.CreateContext(key, salt, config.Profile)
		must(err)
		header, pli := []byte{0x80, 96, 11: 1}, []byte{0x81, 206, 0, 2, 11: 1}
		media, mediaErr := srtp.NewSessionSRTP(receive(sender.EncryptRTP(nil, header, nil)), config)
		control, controlErr := srtp.NewSessionSRTCP(receive(sender.EncryptRTCP(nil, pli, nil)), config)
		must(mediaErr, controlErr)
		transport := new(webrtc.DTLSTransport)
		srtpSession.Of(transport).Store(media)
		srtcpSession.Of(transport).Store(control)
		synctest.Wait()

		stopped := make(chan error, 1)
		go func() { stopped <- transport.Stop() }()
		synctest.Wait()
		if len(stopped) > 0 {
			t.Fatal("Pion no longer waits for its readers, so Disconnect can be deleted")
		}
		unblockReaders(transport)
		must(<-stopped)
	})
}
