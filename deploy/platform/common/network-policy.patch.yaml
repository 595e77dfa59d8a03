# The admission port is open to all sources, because no selector matches kube-apiserver. It is also unauthenticated:
# anyone who can reach it can forge an AdmissionReview. At worst, this creates account Secrets with unknown passwords.
# Use an overlay to restrict it to your control plane nodes.
- op: add
  path: /spec/ingress/1
  value:
    ports:
      - protocol: TCP
        port: admission
