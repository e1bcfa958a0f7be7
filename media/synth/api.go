package synth

import (
	"cmp"
	"errors"
	"strings"
	"time"

	"github.com/pion/ice/v4"
	"github.com/pion/interceptor"
	"github.com/pion/interceptor/pkg/nack"
	"github.com/pion/interceptor/pkg/twcc"
	"github.com/pion/logging"
	"github.com/pion/sdp/v3"
	"github.com/pion/transport/v5/stdnet"
	"github.com/pion/webrtc/v4"
)

// A client shares its host with the server and with many other clients, so it tolerates longer
// gaps in connectivity checks than a browser does.
const (
	iceDisconnectedTimeout = 20 * time.Second
	iceFailedTimeout       = 2 * time.Minute
)

// fewCodecs returns the codecs for Config.FewCodecs, with Pion's default parameters.
func fewCodecs() []webrtc.RTPCodecParameters {
	type codec = webrtc.RTPCodecCapability
	feedback := []webrtc.RTCPFeedback{{Type: "goog-remb"}, {Type: "ccm", Parameter: "fir"}}
	return []webrtc.RTPCodecParameters{
		{PayloadType: 111, RTPCodecCapability: codec{MimeType: webrtc.MimeTypeOpus, ClockRate: 48000, Channels: 2, SDPFmtpLine: "minptime=10;useinbandfec=1"}},
		{PayloadType: 96, RTPCodecCapability: codec{MimeType: webrtc.MimeTypeVP8, ClockRate: 90000, RTCPFeedback: feedback}},
		{PayloadType: 97, RTPCodecCapability: codec{MimeType: webrtc.MimeTypeRTX, ClockRate: 90000, SDPFmtpLine: "apt=96"}},
	}
}

func (c *Client) registerCodecs(m *webrtc.MediaEngine) (err error) {
	if !c.cfg.FewCodecs {
		return m.RegisterDefaultCodecs()
	}
	for _, codec := range fewCodecs() {
		kind, _, _ := strings.Cut(codec.MimeType, "/")
		err = errors.Join(err, m.RegisterCodec(codec, webrtc.NewRTPCodecType(kind)))
	}
	return err
}

// feedbackGap is the interval of TWCC feedback and NACKs. At the usual interval they would cost more than sparse
// media does.
func (cfg Config) feedbackGap() time.Duration {
	const usual = 100 * time.Millisecond
	if cfg.Sparse {
		return 2 * usual
	}
	return usual
}

func (cfg Config) networkTypes() []webrtc.NetworkType {
	switch {
	case cfg.TCP:
		return []webrtc.NetworkType{webrtc.NetworkTypeTCP4}
	case cfg.AllInterfaces:
		return []webrtc.NetworkType{webrtc.NetworkTypeUDP4, webrtc.NetworkTypeUDP6}
	}
	return []webrtc.NetworkType{webrtc.NetworkTypeUDP4}
}

// setNet wraps the sockets of a connection, if necessary.
func (cfg Config) setNet(s *webrtc.SettingEngine, came *arrivals) (err error) {
	network := cfg.Net
	if network == nil && (came != nil || cfg.Firewalled) {
		if network, err = stdnet.NewNet(); err != nil {
			return err
		}
	}
	if came != nil {
		network = stamped{network, came}
	}
	if cfg.Firewalled {
		network = firewalled{network}
	}
	s.SetNet(network)
	return nil
}

// api configures Pion for one connection.
func (c *Client) api(came *arrivals) (*webrtc.API, error) {
	m, r := &webrtc.MediaEngine{}, &interceptor.Registry{}
	if err := c.registerCodecs(m); err != nil {
		return nil, err
	}
	if c.cfg.Redundant {
		if err := m.RegisterCodec(redundant, webrtc.RTPCodecTypeAudio); err != nil {
			return nil, err
		}
	}
	err := m.RegisterHeaderExtension(webrtc.RTPHeaderExtensionCapability{URI: levelURI}, webrtc.RTPCodecTypeAudio)
	if err != nil {
		return nil, err
	}
	if err := m.RegisterHeaderExtension(webrtc.RTPHeaderExtensionCapability{URI: sdp.SDESMidURI}, webrtc.RTPCodecTypeAudio); err != nil {
		return nil, err
	}
	// webrtc.RegisterDefaultInterceptors is avoided. Its statistics are unused, and with its simulcast header
	// extensions, packets in flight when their m-line is deactivated make Pion read one stream from two places.
	quiet := logging.NewDefaultLoggerFactory()
	quiet.DefaultLogLevel = logging.LogLevelDisabled // failures show up as timeouts in the Wait methods
	if err := errors.Join(
		webrtc.ConfigureNackWithOptions(m, r, []nack.GeneratorOption{nack.GeneratorInterval(cmp.Or(c.cfg.NACKGap, c.cfg.feedbackGap()))}),
		webrtc.ConfigureRTCPReports(r),
		webrtc.ConfigureTWCCSenderWithOptions(m, r, twcc.WithLoggerFactory(quiet), twcc.SendInterval(c.cfg.feedbackGap())),
	); err != nil {
		return nil, err
	}
	if len(c.camera) > 1 {
		if err := webrtc.ConfigureSimulcastExtensionHeaders(m); err != nil {
			return nil, err
		}
	}
	m.RegisterFeedback(webrtc.RTCPFeedback{Type: "nack"}, webrtc.RTPCodecTypeAudio) // see silentNACK
	s := webrtc.SettingEngine{LoggerFactory: quiet}
	s.SetSRTPReplayProtectionWindow(1024) // as browsers
	if err := c.cfg.setNet(&s, came); err != nil {
		return nil, err
	}
	if c.cfg.SRTP != 0 {
		s.SetSRTPProtectionProfiles(c.cfg.SRTP)
	}
	s.SetIncludeLoopbackCandidate(!c.cfg.NoLoopback)
	s.SetICEMulticastDNSMode(ice.MulticastDNSModeDisabled) // it would open two sockets, and run six goroutines
	s.SetNetworkTypes(c.cfg.networkTypes())
	s.SetInterfaceFilter(func(name string) bool {
		return c.cfg.AllInterfaces || strings.HasPrefix(name, "lo") != c.cfg.NoLoopback
	})
	s.SetPrflxAcceptanceMinWait(0)
	s.SetHostAcceptanceMinWait(0)
	// A check is sent every 200 ms, and Pion never retries a pair that it has given up.
	s.SetICEMaxBindingRequests(uint16(iceFailedTimeout / (200 * time.Millisecond)))
	s.SetICETimeouts(iceDisconnectedTimeout, iceFailedTimeout, 2*time.Second)
	return webrtc.NewAPI(webrtc.WithMediaEngine(m), webrtc.WithInterceptorRegistry(r), webrtc.WithSettingEngine(s)), nil
}
