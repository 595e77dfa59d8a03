# Runs the worker in workerd on your own machine (docs/mint-service/running-as-a-worker.md). The mint service authenticates with KUBE_TOKEN and
# reads the CA of the Kubernetes API from ca.crt, next to this file.
#
#   workerd serve -e kube=HOST:PORT config.capnp      (no https:// before HOST)

using Workerd = import "/workerd/workerd.capnp";
using import "mint-service.capnp".mintService;
using import "mint-service.capnp".loopback;

const config :Workerd.Config = (
  services = [
    (name = "mintonce", worker = .mintService),
    (name = "kube", external = (
      address = "kubernetes.default.svc:443",
      # The certificate of an API server usually includes this name, regardless of its address.
      https = (
        certificateHost = "kubernetes.default.svc",
        tlsOptions = (trustedCertificates = [embed "ca.crt"])
      )
    )),
  ],
  sockets = [.loopback]
);
