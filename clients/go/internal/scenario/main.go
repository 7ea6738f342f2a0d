// Command scenario is ql3.Once in the hands of the tests; clients/README.md says what it takes and prints.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"
	"os/exec"
	"os/signal"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"ql3.invalid/ql3"
)

func seconds(name string) time.Duration {
	length, _ := strconv.ParseFloat(os.Getenv(name), 64)
	return time.Duration(length * float64(time.Second))
}

// checkOf ignores its context, as a careless check would.
func checkOf(uid string) ql3.Check[string] {
	if os.Getenv("CHECK") == "" {
		return nil
	}
	return func(context.Context) (string, bool, error) {
		program := exec.Command(os.Getenv("CHECK"))
		program.Env = append(os.Environ(), "QL3_REQUEST_UID="+uid)
		if err := program.Run(); program.ProcessState.ExitCode() != 1 {
			return "found", true, err
		}
		return "", false, nil
	}
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	db, err := pgxpool.New(ctx, os.Getenv("DATABASE"))
	if err != nil {
		log.Fatal(err)
	}
	defer db.Close()
	if os.Args[1] != "-" {
		call(ctx, db, os.Args[1])
		return
	}
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		call(ctx, db, lines.Text())
	}
}

func call(ctx context.Context, db *pgxpool.Pool, uid string) {
	request := ql3.Request{UID: uid, Item: os.Args[2], Action: "test", ObserveAfter: seconds("OBSERVE_AFTER"), Deadline: seconds("DEADLINE")}
	if given := os.Getenv("RESULT"); given != "" {
		value, result, err := ql3.OnceJSON(ctx, db, request, func(context.Context) (value any, err error) {
			err = json.Unmarshal([]byte(given), &value)
			return value, err
		})
		if err != nil {
			log.Fatal(err)
		}
		said, _ := json.Marshal(map[string]any{"result": result.Status, "value": value})
		fmt.Println(string(said))
		return
	}
	result, err := ql3.Once(ctx, db, request, func(context.Context) (string, error) {
		ledger, err := os.OpenFile(os.Getenv("LEDGER"), os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
		if err != nil {
			return "", err
		}
		defer ledger.Close()
		fmt.Fprintf(ledger, "%s %s\n", request.UID, request.Item)
		if os.Getenv("NESTED") != "" { // The receipt is not sent, which says nothing about the line above.
			receipt := ql3.Request{UID: request.UID + "-receipt", Item: request.Item, Action: "test"}
			_, err := ql3.Once(ctx, db, receipt, func(context.Context) (string, error) { return "", ql3.NotSent(errors.New("refused")) })
			return "", err
		}
		err = exec.CommandContext(ctx, os.Args[3], os.Args[4:]...).Run()
		if ended := new(exec.ExitError); errors.As(err, &ended) && ended.ExitCode() == 3 {
			return "", ql3.Failed(err)
		} else if errors.As(err, &ended) && ended.ExitCode() == 5 {
			return "", ql3.NotSent(err)
		}
		return "ended with 0", err
	}, checkOf(uid))
	if err != nil {
		log.Print(err)
	}
	said, _ := json.Marshal(map[string]string{"result": string(result.Status), "outcome": result.Outcome, "detail": result.Detail})
	fmt.Println(string(said))
}
