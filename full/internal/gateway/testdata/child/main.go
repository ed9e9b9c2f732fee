// Child is a fake service for the gateway's tests. The variable MODE selects its behavior:
//
//	polite    exits with code 0 on SIGTERM
//	stubborn  prints "no" on SIGTERM and keeps running
//	parent    is stubborn, and starts a stubborn child process that keeps its output open
package main

import (
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
)

func main() {
	mode := os.Getenv("MODE")
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGTERM)
	if mode == "parent" {
		child := exec.Command(os.Args[0])
		// Both report the same port, because either may print its line first.
		child.Env = []string{"MODE=stubborn", "PORT=" + os.Getenv("PORT")}
		child.Stdout, child.Stderr = os.Stdout, os.Stderr
		if err := child.Start(); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
	}
	fmt.Println(`{"msg":"listening","addr":"127.0.0.1:` + os.Getenv("PORT") + `"}`)
	for range signals {
		if mode == "polite" {
			fmt.Fprint(os.Stderr, "bye")
			return
		}
		fmt.Println("no")
	}
}
