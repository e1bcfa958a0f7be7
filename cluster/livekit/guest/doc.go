// Package guest is a test client built on LiveKit's Go SDK. It publishes synthetic media and verifies the media
// that it receives.
package guest
