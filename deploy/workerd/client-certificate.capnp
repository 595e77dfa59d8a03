# Like config.capnp, but the mint service authenticates with the PEM files client.crt and client.key, next to ca.crt.
# The certificate must be for system:serviceaccount:mintonce:mintonce, or the admission policies do not apply.
#
#   workerd serve -e kube=HOST:PORT client-certificate.capnp      (no https:// before HOST)

using Workerd = import "/workerd/workerd.capnp";
using import "mint-service.capnp".mintService;
using import "mint-service.capnp".loopback;

const config :Workerd.Config = (
  services = [
    (name = "mintonce", worker = .mintService),
    (name = "kube", external = (
      address = "kubernetes.default.svc:443",
      https = (
        certificateHost = "kubernetes.default.svc",
        tlsOptions = (
          trustedCertificates = [embed "ca.crt"],
          keypair = (privateKey = embed "client.key", certificateChain = embed "client.crt")
        )
      )
    )),
  ],
  sockets = [.loopback]
);
