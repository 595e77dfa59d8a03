package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
)

// Issued is the result of a mint or revoke request.
type Issued struct {
	Username string `json:"username"`
	// Password is returned only once. It is empty in the response to a revoke request.
	Password string    `json:"password,omitempty"`
	IssuedAt time.Time `json:"issuedAt"`
}

// ErrUnknown means that a password may have been stored but was not received. Mint again to replace it.
var ErrUnknown = errors.New("the password may have been replaced")

// Client calls the mint service in one namespace.
type Client struct {
	rest      rest.Interface
	namespace string
}

// NewClient takes a config for kube-apiserver, which forwards requests for the API group to the mint service.
func NewClient(config *rest.Config, group, namespace string) (*Client, error) {
	config = rest.CopyConfig(config)
	config.APIPath = "/apis"
	config.GroupVersion = &schema.GroupVersion{Group: group, Version: "v1alpha1"}
	config.NegotiatedSerializer = scheme.Codecs.WithoutConversion()
	config.ContentType = "application/json"
	// Longer than the timeout of the aggregation layer.
	config.Timeout = 65 * time.Second
	httpClient, err := rest.HTTPClientFor(config)
	if err != nil {
		return nil, err
	}
	// Following a 307 redirect would send the request a second time.
	httpClient.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	client, err := rest.RESTClientForConfigAndClient(config, httpClient)
	if err != nil {
		return nil, err
	}
	return &Client{rest: client, namespace: namespace}, nil
}

// Mint replaces the password of a Credential (RELEASE.ACCOUNT) and returns the new one.
func (c *Client) Mint(ctx context.Context, name string) (*Issued, error) {
	return c.issue(ctx, name, "mint")
}

// Revoke replaces the password with one that is never shown.
func (c *Client) Revoke(ctx context.Context, name string) (*Issued, error) {
	return c.issue(ctx, name, "revoke")
}

func (c *Client) issue(ctx context.Context, name, verb string) (*Issued, error) {
	// client-go also validates these names, but its error looks like that of a request that was sent.
	for _, segment := range []string{c.namespace, name} {
		if problems := rest.IsValidPathSegmentName(segment); segment == "" || len(problems) > 0 {
			return nil, fmt.Errorf("%q is not a valid name, so no request was sent: %s", segment, strings.Join(problems, ", "))
		}
	}
	var code int
	// By default, client-go retries a POST after a 429 or 5xx response with Retry-After. Each retry could mint another
	// password, so retries are disabled.
	result := c.rest.Post().
		Namespace(c.namespace).
		Resource("credentials").Name(name).SubResource(verb).
		Body([]byte(`{"kind":"CredentialRequest"}`)).
		MaxRetries(0).
		Do(ctx).
		StatusCode(&code)
	// Error decodes the Status in the response. Raw does not.
	if err := result.Error(); err != nil {
		return nil, explain(code, err)
	}
	body, err := result.Raw()
	if err != nil {
		return nil, explain(code, err)
	}
	var answer struct {
		Status Issued `json:"status"`
	}
	// The parser error is discarded because it could quote the password.
	if json.Unmarshal(body, &answer) != nil || code != http.StatusCreated || answer.Status.Username == "" {
		return nil, fmt.Errorf("%w: unexpected response (%d)", ErrUnknown, code)
	}
	return &answer.Status, nil
}

// explain distinguishes requests that were rejected or never sent from those that may have succeeded. A Status with a
// 4xx code means that nothing was stored.
func explain(code int, err error) error {
	var status apierrors.APIStatus
	if errors.As(err, &status) && code >= 400 && code < 500 {
		return err
	}
	var network *net.OpError
	if errors.As(err, &network) && network.Op == "dial" {
		return err
	}
	return fmt.Errorf("%w: %w", ErrUnknown, err)
}
