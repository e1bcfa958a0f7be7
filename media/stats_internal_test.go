package media

import (
	"reflect"
	"testing"

	"dragoman/media/port"
)

// Every port counter appears in Drops or Sockets.
func TestNoCounterIsLost(t *testing.T) {
	var c port.Stats
	v := reflect.ValueOf(&c).Elem()
	for i := range v.NumField() {
		v.Field(i).SetUint(1 << i)
	}
	var d Drops
	d.addPortDrops(c)
	s := socketsOf(c)
	if got, want := sum(reflect.ValueOf(d))+sum(reflect.ValueOf(s)), uint64(1)<<v.NumField()-1; got != want {
		t.Errorf("of %+v there is %+v and %+v", c, d, s)
	}
}

// sum adds up all counters.
func sum(v reflect.Value) (n uint64) {
	for _, field := range v.Fields() {
		switch f := field; f.Kind() {
		case reflect.Struct:
			n += sum(f)
		case reflect.Uint64:
			n += f.Uint()
		}
	}
	return n
}
