// On Windows, krew installs a plugin as a link to an .exe file. This one runs the script of the same name with Node.
package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
)

func run() error {
	link, err := os.Executable()
	if err != nil {
		return err
	}
	self, err := filepath.EvalSymlinks(link)
	if err != nil {
		return err
	}
	script := strings.TrimSuffix(self, ".exe") + ".js"
	node := exec.Command("node", append([]string{script}, os.Args[1:]...)...)
	node.Stdin, node.Stdout, node.Stderr = os.Stdin, os.Stdout, os.Stderr
	// The console sends Ctrl+C to Node too: wait for its exit code.
	signal.Notify(make(chan os.Signal, 1), os.Interrupt)
	return node.Run()
}

func main() {
	var exit *exec.ExitError
	if err := run(); errors.As(err, &exit) {
		os.Exit(exit.ExitCode())
	} else if err != nil {
		fmt.Fprintln(os.Stderr, "error: cannot start Node.js:", err)
		os.Exit(1)
	}
}
