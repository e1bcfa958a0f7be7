package synth_test

import (
	"testing"

	"dragoman/media/mediatest"
)

func TestMain(m *testing.M) { mediatest.Main(m) }
