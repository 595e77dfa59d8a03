"""Mints and revokes passwords, authenticating with the kubeconfig or, in a pod, with its ServiceAccount."""

import argparse
import json
import os
import re
import sys
from dataclasses import asdict, dataclass
from typing import NoReturn

import urllib3
import yaml
from kubernetes import client, config

# Longer than the timeout of the aggregation layer.
TIMEOUT_SECONDS = 65

NAME = re.compile(r"[a-z0-9]([-a-z0-9.]*[a-z0-9])?")


@dataclass(frozen=True)
class Issued:
    """The result of a request. The password is returned only once, and is None when revoking."""

    username: str
    issuedAt: str
    password: str | None = None


class Refused(Exception):
    """The request was rejected and nothing was stored. The message gives the reason."""


class NotSent(Exception):
    """The request was not sent and nothing was stored. The message gives the reason."""


class Unknown(Exception):
    """A password may have been stored but was not received. Mint again to replace it."""


def connect(kubeconfig: str | None = None) -> client.ApiClient:
    """Returns a client for kube-apiserver, which forwards requests to the mint service."""
    configuration = client.Configuration()
    # If the specified kubeconfig cannot be read, do not fall back to the ServiceAccount of the pod.
    named = kubeconfig or os.environ.get("KUBECONFIG")
    try:
        if named or os.path.exists(os.path.expanduser("~/.kube/config")):
            config.load_kube_config(config_file=named, client_configuration=configuration)
        else:
            config.load_incluster_config(client_configuration=configuration)
    except config.ConfigException as error:
        raise NotSent(f"{named or 'no kubeconfig'}: {error}") from None
    except (OSError, ValueError, KeyError, TypeError, AttributeError, yaml.YAMLError) as error:
        # The error message could quote the file, which contains tokens and keys.
        raise NotSent(f"{named or 'the kubeconfig'} cannot be read: {type(error).__name__}") from None
    # Disable retries, because each retry could mint another password.
    configuration.retries = urllib3.Retry(total=False, redirect=False)
    return client.ApiClient(configuration)


def issue(api: client.ApiClient, group: str, namespace: str, name: str, verb: str) -> Issued:
    """Sends one request without retries. `name` is RELEASE.ACCOUNT, and `verb` is mint or revoke."""
    for segment in (namespace, name):
        # Both values become part of the URL path.
        if not NAME.fullmatch(segment):
            raise NotSent(f"{segment!r} is not a valid name")
    try:
        # CustomObjectsApi supports only the status and scale subresources.
        request = api.param_serialize(
            "POST",
            f"/apis/{group}/v1alpha1/namespaces/{{namespace}}/credentials/{{name}}/{verb}",
            path_params={"namespace": namespace, "name": name},
            header_params={"Accept": "application/json", "Content-Type": "application/json"},
            body={"kind": "CredentialRequest"},
            auth_settings=["BearerToken"],
        )
        response = api.call_api(*request, _request_timeout=TIMEOUT_SECONDS)
        body = response.read()
        if not 200 <= response.status < 300:
            raise client.ApiException(http_resp=response)
        status = json.loads(body)["status"]
        return Issued(status["username"], status["issuedAt"], status.get("password"))
    except client.ApiException as error:
        raise explain(error) from None
    except (urllib3.exceptions.NewConnectionError, urllib3.exceptions.ConnectTimeoutError) as error:
        raise NotSent(f"{verb} of {name}: {type(error).__name__}") from None
    except (urllib3.exceptions.HTTPError, ValueError, KeyError, TypeError) as error:
        # The error message could quote the response, which contains the password.
        raise Unknown(f"{verb} of {name}: {type(error).__name__}") from None


def explain(error: client.ApiException) -> Exception:
    """A Status with a 4xx code means that nothing was stored."""
    try:
        status = json.loads(error.body)
        message = status["message"] if status["kind"] == "Status" else None
    except (ValueError, KeyError, TypeError):
        message = None
    if message is not None and 400 <= error.status < 500:
        return Refused(f"{error.status}: {message}")
    return Unknown(f"{error.status}: {message or error.reason}")


class Parser(argparse.ArgumentParser):
    """Exits with 1 on a usage error, because 2 is reserved for an unknown outcome."""

    def error(self, message: str) -> NoReturn:
        self.print_usage(sys.stderr)
        self.exit(1, f"{self.prog}: {message}\n")


def main() -> int:
    """Returns 1 if nothing was stored, and 2 if the outcome is unknown."""
    parser = Parser(description=__doc__)
    parser.add_argument("verb", choices=["mint", "revoke"])
    parser.add_argument("name", metavar="RELEASE.ACCOUNT")
    parser.add_argument("-n", "--namespace", required=True)
    parser.add_argument("--group", default="credentials.cozystack.io")
    parser.add_argument("--kubeconfig")
    args = parser.parse_args()
    try:
        issued = issue(connect(args.kubeconfig), args.group, args.namespace, args.name, args.verb)
    except (Refused, NotSent) as error:
        print(f"{type(error).__name__}: {error}", file=sys.stderr)
        return 1
    except Unknown as error:
        print(f"Unknown: {error}", file=sys.stderr)
        return 2
    # The password is written only to standard output.
    print(json.dumps({key: value for key, value in asdict(issued).items() if value is not None}))
    return 0


if __name__ == "__main__":
    sys.exit(main())
