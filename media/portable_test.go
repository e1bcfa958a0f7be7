//go:build long

package media_test

//nolint:gochecknoinits // the build tag selects the engines
func init() { engines = append(engines, "portable") }
