package evenkeel

import (
	"reflect"
	"testing"
)

func TestAddressesMayHaveWhiteSpaceAroundThem(t *testing.T) {
	for _, given := range []Options{{Addresses: []string{" a:1\n"}}, {Groups: [][]string{{" a:1\n"}}}} {
		options, err := given.checked()
		if err != nil || !reflect.DeepEqual(options.Groups, [][]string{{"a:1"}}) {
			t.Errorf("%q, %v", options.Groups, err)
		}
	}
}
