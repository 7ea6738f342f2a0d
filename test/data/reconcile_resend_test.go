package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"testing"

	"ql3.invalid/ql3"
)

// withKey adds the header that a reader of the manual would add.
type withKey struct{ http.RoundTripper }

func (w withKey) RoundTrip(request *http.Request) (*http.Response, error) {
	request.Header.Set("Idempotency-Key", "key")
	return w.RoundTripper.RoundTrip(request)
}

// Added to examples/go/reconcile. The provider answers one order, and crashes after it has read the next.
func TestProviderCrashes(t *testing.T) {
	db, err := ql3.Open(t.Context(), os.Getenv("DATABASE"))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	var provider *httptest.Server
	provider = httptest.NewServer(http.HandlerFunc(func(reply http.ResponseWriter, request *http.Request) {
		if body, _ := io.ReadAll(request.Body); string(body) == "unknown" {
			provider.Listener.Close()
			panic(http.ErrAbortHandler)
		}
		reply.WriteHeader(http.StatusNoContent)
	}))
	defer provider.Close()
	if client.Transport == nil {
		client.Transport = http.DefaultTransport
	}
	client.Transport = withKey{client.Transport}
	for _, want := range []string{"succeeded", "unknown", "not_sent"} {
		request := ql3.Request{UID: "resend", Item: want, Action: "switchover"}
		if result, err := (&reconciler{db: db, url: provider.URL}).post(t.Context(), request, want); result.Outcome != want {
			t.Errorf("got %s, want %s: %v", result.Outcome, want, err)
		}
	}
}
