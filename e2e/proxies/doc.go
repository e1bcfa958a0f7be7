// Package proxies tests that idle clients of all dialects stay connected behind nginx and HAProxy with Debian's
// default settings. The test idles for three minutes. Other tests use the sample configurations.
package proxies
