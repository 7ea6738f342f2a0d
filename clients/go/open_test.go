package ql3

import (
	"encoding/json"
	"os"
	"strings"
	"testing"
)

// The Python client is tested against the same table. Nothing here connects.
func TestApplicationURLs(t *testing.T) {
	var cases []struct{ URL, Query, Error string }
	text, _ := os.ReadFile("testdata/urls.json")
	if err := json.Unmarshal(text, &cases); err != nil {
		t.Fatal(err)
	}
	for _, c := range cases {
		if c.Error == "" {
			got, err := translateURL(c.URL)
			expect(t, err, nil)
			expect(t, got, "postgresql://app:secret@127.0.0.1/app"+c.Query)
		} else if _, err := Open(t.Context(), c.URL); err == nil || !strings.Contains(err.Error(), c.Error) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: %v", c.URL, err)
		}
	}
}
