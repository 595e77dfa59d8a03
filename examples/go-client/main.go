// Mints or revokes a password, authenticating with the kubeconfig or, in a pod, with its ServiceAccount.
package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"k8s.io/client-go/tools/clientcmd"
)

// main exits with 1 if nothing was stored, and with 2 if the outcome is unknown.
func main() {
	group := flag.String("group", "credentials.cozystack.io", "the API group that the cluster serves")
	namespace := flag.String("n", "", "the namespace (default: the namespace in the kubeconfig)")
	kubeconfig := flag.String("kubeconfig", "", "path to the kubeconfig (default: $KUBECONFIG, or the pod's ServiceAccount)")
	flag.Usage = func() {
		fmt.Fprintln(os.Stderr, "usage: go-client [flags] mint|revoke RELEASE.ACCOUNT")
		flag.PrintDefaults()
	}
	// By default, the flag package exits with 2 on a usage error, which here means an unknown outcome.
	flag.CommandLine.Init(os.Args[0], flag.ContinueOnError)
	if err := flag.CommandLine.Parse(os.Args[1:]); err != nil {
		os.Exit(1)
	}
	verb, name := flag.Arg(0), flag.Arg(1)
	if flag.NArg() != 2 || (verb != "mint" && verb != "revoke") {
		flag.Usage()
		os.Exit(1)
	}

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	client, err := connect(*kubeconfig, *group, *namespace)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	call := client.Mint
	if verb == "revoke" {
		call = client.Revoke
	}
	issued, err := call(ctx, name)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		if errors.Is(err, ErrUnknown) {
			os.Exit(2)
		}
		os.Exit(1)
	}
	// The password is written only to standard output.
	if err := json.NewEncoder(os.Stdout).Encode(issued); err != nil {
		fmt.Fprintln(os.Stderr, "the password is lost, mint again:", err)
		os.Exit(2)
	}
}

func connect(kubeconfig, group, namespace string) (*Client, error) {
	rules := clientcmd.NewDefaultClientConfigLoadingRules()
	rules.ExplicitPath = kubeconfig
	loaded := clientcmd.NewNonInteractiveDeferredLoadingClientConfig(rules, &clientcmd.ConfigOverrides{})
	named := cmp.Or(kubeconfig, os.Getenv(clientcmd.RecommendedConfigPathEnvVar))
	if named != "" {
		file, err := rules.Load()
		if err != nil {
			return nil, err
		}
		// If the specified kubeconfig is missing or empty, do not fall back to the ServiceAccount of the pod.
		loaded = clientcmd.NewNonInteractiveClientConfig(*file, "", &clientcmd.ConfigOverrides{}, rules)
	}
	config, err := loaded.ClientConfig()
	if err != nil {
		return nil, fmt.Errorf("%s: %w", cmp.Or(named, "no kubeconfig, and no ServiceAccount"), err)
	}
	if namespace == "" {
		if namespace, _, err = loaded.Namespace(); err != nil {
			return nil, err
		}
	}
	return NewClient(config, group, namespace)
}
