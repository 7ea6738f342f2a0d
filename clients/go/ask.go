package ql3

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"
)

// errNoConnection marks a statement that was certainly not sent.
var errNoConnection = errors.New("no database connection")

// ask runs one statement in its own transaction and reads its one row as text. NULL is the empty string.
func (a attempt) ask(ctx context.Context, limit time.Duration, into []*string, statement string, values ...string) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	conn, release, err := a.db.acquire(ctx, limit)
	if err != nil {
		return fmt.Errorf("%w: %w", errNoConnection, err)
	}
	defer release()

	socket := conn.Conn()
	disarm := context.AfterFunc(ctx, func() { socket.Close() })
	row, err := exchange(conn, statement, values)
	interrupted := !disarm()
	if interrupted || err != nil && !refused(err) {
		// A late reply must reach neither Once nor the application. The pool replaces a closed connection.
		socket.Close()
		conn.Close(context.Background())
		a.db.distrustPool(err)
	}
	switch {
	case err != nil && interrupted:
		return ctx.Err()
	case err != nil:
		return err
	case len(row) != len(into):
		return fmt.Errorf("the reply has %d values instead of %d", len(row), len(into))
	}
	for i, value := range row {
		*into[i] = value
	}
	return nil
}

// exchange uses pgconn's message-level API, because the notice handler of a pooled connection belongs to the application, and
// an unconfirmed commit is reported only by a notice. It also keeps tokens from query tracers. The statement is unnamed, so
// that it works behind a transaction pooler.
func exchange(conn *pgconn.PgConn, statement string, values []string) (row []string, failure error) {
	if conn.TxStatus() != 'I' {
		return nil, errors.New("the connection is inside a transaction")
	}
	parameters := make([][]byte, len(values))
	for i, value := range values {
		parameters[i] = []byte(value)
	}
	frontend := conn.Frontend()
	frontend.SendParse(&pgproto3.Parse{Query: statement})
	frontend.SendBind(&pgproto3.Bind{Parameters: parameters})
	frontend.SendExecute(&pgproto3.Execute{})
	frontend.SendSync(&pgproto3.Sync{})
	if err := frontend.Flush(); err != nil {
		return nil, err
	}
	for {
		message, err := conn.ReceiveMessage(context.Background())
		if err != nil {
			return nil, err
		}
		switch message := message.(type) {
		case *pgproto3.DataRow:
			for _, value := range message.Values {
				row = append(row, string(value))
			}
		case *pgproto3.ErrorResponse:
			failure = pgconn.ErrorResponseToPgError(message)
		case *pgproto3.NoticeResponse:
			// The standbys have not confirmed the commit, or the server is stopping.
			if slices.Contains([]string{"01000", "57P01", "57P02"}, message.Code) {
				failure = cmp.Or(failure, errors.New(message.Message))
			}
		case *pgproto3.ReadyForQuery:
			if message.TxStatus != 'I' {
				return nil, errors.New("the statement was not committed")
			}
			return row, failure
		}
	}
}

// sqlstate is the server's word for an error, or empty where no server has spoken.
func sqlstate(err error) string {
	if said := new(pgconn.PgError); errors.As(err, &said) {
		return said.Code
	}
	return ""
}

// refused tells that the server has understood and won't do it, today or tomorrow. A standby (25006) may be a primary then.
// A closed pool is as final.
func refused(err error) bool {
	if errors.Is(err, errPoolClosed) {
		return true
	}
	state := sqlstate(err)
	return state != "" && state != "25006" && strings.Contains("0A 22 25 28 3D 3F 42", state[:2])
}
