// Command argo-cd has the two programs of Argo CD that sync an Application, as subcommands. Argo CD's own main package
// also links its CLI, its API server and more controllers, which take minutes to compile.
package main

import (
	"os"
	"runtime"
	"strings"

	controller "github.com/argoproj/argo-cd/v3/cmd/argocd-application-controller/commands"
	reposerver "github.com/argoproj/argo-cd/v3/cmd/argocd-repo-server/commands"
	"github.com/sirupsen/logrus"
	"github.com/spf13/cobra"
)

// withoutMetrics lets the controller run with --metrics-port=-1. It can serve metrics only on all interfaces, and exits
// if it cannot listen. This hook ends the goroutine of that server instead.
type withoutMetrics struct{}

func (withoutMetrics) Levels() []logrus.Level { return []logrus.Level{logrus.FatalLevel} }

func (withoutMetrics) Fire(entry *logrus.Entry) error {
	if strings.Contains(entry.Message, "address -1: invalid port") {
		runtime.Goexit()
	}
	return nil
}

func main() {
	logrus.AddHook(withoutMetrics{})
	command := &cobra.Command{Use: "argo-cd"}
	command.AddCommand(controller.NewCommand(), reposerver.NewCommand())
	if command.Execute() != nil {
		os.Exit(1)
	}
}
