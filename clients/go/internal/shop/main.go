// Command shop is a long-lived caller for test/t/upgrades/upgrade_load, which says what it takes and prints.
package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"os"
	"os/exec"

	"ql3.invalid/ql3"
)

func main() {
	ctx := context.Background()
	pool, err := ql3.Open(ctx, os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	defer pool.Close()
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		go func(order string) {
			result, err := ql3.Once(ctx, pool, ql3.Request{UID: order, Item: "card", Action: "charge"}, func(context.Context) (string, error) {
				return "paid", exec.Command(os.Args[2], order).Run()
			})
			if err != nil {
				log.Print(err)
			}
			fmt.Println(order, result.Status)
		}(lines.Text())
	}
}
