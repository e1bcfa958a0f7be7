package spreed

import "time"

// Timeouts of the protocol (PROTOCOL.md 2, 4, 12, 14) and of this implementation.
const (
	pingTime  = 54 * time.Second
	pongTime  = 60 * time.Second
	writeTime = 10 * time.Second

	resumeLife         = 30 * 24 * time.Hour // lifetime of a resume token
	attestLife         = 300 * time.Second   // lifetime of an attestation
	attestRotate       = 180 * time.Second   // interval at which attestations change
	nonceLife          = 60 * time.Second    // lifetime of an authentication nonce
	graceTime          = 30 * time.Second    // default of Config.Grace
	handoverTime       = 10 * time.Second    // for a reconnected client to send Hello
	busTimeout         = 2 * time.Second     // for another session to respond to a busRequest
	negotiationTime    = 10 * time.Second    // for the media engine to process one offer or answer
	detachedTime       = 30 * time.Second    // for handling one document or event
	answerTime         = 35 * time.Second    // for a client to answer an offer, including ringing
	consentTime        = 40 * time.Second    // for the callee to accept a call
	byeTime            = 2 * time.Second     // for the Bye of a client that has closed a manual call
	idleTime           = 5 * time.Second     // for a client to call after a Conference document (PROTOCOL.md 14.14)
	firstRedialDelay   = time.Second         // delay before the first redial
	maxRedialDelay     = 30 * time.Second    // maximum delay between redials
	maxRedials         = 10                  // attempts, until a participant joins or leaves
	helloRetryTime     = 2 * time.Second     // until a returning client is made to repeat a failed Hello
	holdTime           = 30 * time.Second    // for the other side of an interrupted manual call to return
	storedCallsLife    = 24 * time.Hour      // of the list of a client's manual calls
	storeTimeout       = time.Second         // for reading or writing that list
	reviewDelay        = 2 * time.Second     // for a series of calls or hang-ups to end, before a notice reports the result
	closeDelay         = time.Second         // for the last data channel message to arrive before the close
	secondTrackTimeout = time.Second         // for a client's second track to start after its first
)
