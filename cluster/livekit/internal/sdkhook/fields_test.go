package sdkhook

import (
	"reflect"
	"strings"
	"testing"
)

func TestFieldsExist(t *testing.T) {
	for _, d := range declarations {
		t.Run(d.owner.Name()+"."+strings.Join(d.path, "."), func(t *testing.T) {
			got := reflect.PointerTo(d.owner)
			for _, name := range d.path {
				if got.Kind() != reflect.Pointer || got.Elem().Kind() != reflect.Struct {
					t.Fatalf("%s is not a pointer to a struct", got)
				}
				field, ok := got.Elem().FieldByName(name)
				if !ok {
					t.Fatalf("%s has no field %s", got, name)
				}
				got = field.Type
			}
			if got != d.target && got != reflect.PointerTo(d.target) {
				t.Errorf("the field is a %s, want %s or a pointer to it", got, d.target)
			}
		})
	}
}
