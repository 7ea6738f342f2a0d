package ql3

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// MaxResultBytes is the largest result that a repeat returns, measured as compact JSON with non-ASCII characters escaped.
const MaxResultBytes = 256 << 10

// See "Stored results" in docs/4-at-most-once/dispatch.md.
const (
	jsonPrefix    = "ql3:json:"
	omittedPrefix = "ql3:omitted:"
	maxTextBytes  = 2044 // the server cuts plain text at the last character boundary within 2,048 bytes
)

func encodeText(text string) string {
	switch {
	case !utf8.ValidString(text):
		return omittedPrefix + "not_json"
	case len(text) > maxTextBytes || strings.HasPrefix(text, "ql3:") || strings.ContainsRune(text, 0):
		return encodeJSON(text)
	}
	return text
}

// encodeJSON produces ASCII, which every database encoding can store.
func encodeJSON(value any) string { return encodeMarshalled(marshalResult(value)) }

func encodeMarshalled(text []byte, err error) string {
	if err != nil {
		return omittedPrefix + "not_json"
	}
	if len(text) <= MaxResultBytes {
		text = escapeNonASCII(text)
	}
	if len(text) > MaxResultBytes {
		return omittedPrefix + "too_large"
	}
	return jsonPrefix + string(text)
}

func escapeNonASCII(text []byte) (ascii []byte) {
	for {
		at := slices.IndexFunc(text, func(b byte) bool { return b >= utf8.RuneSelf })
		if at < 0 {
			return append(ascii, text...)
		}
		r, size := utf8.DecodeRune(text[at:])
		ascii, text = append(ascii, text[:at]...), text[at+size:]
		for _, unit := range utf16.AppendRune(nil, r) {
			ascii = fmt.Appendf(ascii, `\u%04x`, unit)
		}
	}
}

// decodeText returns a stored string as it was, and any other value as JSON text.
func decodeText(stored string) (text, omitted string) {
	if reason, ok := strings.CutPrefix(stored, omittedPrefix); ok {
		return "", reason
	}
	document, isJSON := strings.CutPrefix(stored, jsonPrefix)
	switch {
	case !isJSON && len(stored) > maxTextBytes:
		return stored, "truncated"
	case !isJSON:
		return stored, ""
	case (document == "null" || strings.HasPrefix(document, `"`)) && json.Unmarshal([]byte(document), &text) == nil:
		return text, ""
	}
	return document, ""
}

// isCut recognizes a result that version 1.0.0 of the extension has stored only in part.
func isCut(stored string) bool {
	document, isJSON := strings.CutPrefix(stored, jsonPrefix)
	return isJSON && !json.Valid([]byte(document))
}

func decodeJSON(stored string, into any) error {
	if !strings.HasPrefix(stored, jsonPrefix) {
		stored = encodeJSON(stored)
	}
	document := []byte(strings.TrimPrefix(stored, jsonPrefix))
	if err := json.Unmarshal(document, into); err != nil {
		return err
	}
	if hasRounded(document, encodeAgain(into)) {
		return errors.New("a number would be rounded")
	}
	if response, ok := into.(**http.Response); ok && *response != nil {
		(*response).Body = unstoredBody{}
	}
	return nil
}

// asciiDetail replaces a detail that the database's encoding rejects. A result loses nothing.
func asciiDetail(outcome, detail string) string {
	if outcome == "succeeded" && !strings.HasPrefix(detail, "ql3:") {
		return encodeJSON(detail)
	}
	return strings.Map(func(r rune) rune {
		if r < ' ' || r > 0x7f {
			return '?'
		}
		return r
	}, detail)
}
