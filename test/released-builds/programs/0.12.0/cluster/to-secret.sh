expect 0 '' kubectl create -f - <<<'{"apiVersion":"v1","kind":"Secret","metadata":{"name":"web.account","labels":{"credentials.cozystack.io/account":"true"},
  "annotations":{"credentials.cozystack.io/format":"sha256"}},"stringData":{"username":"web"}}'
expect 0 '' kubectl mint web --to-secret web-login
expect 0 '' kubectl get secret web-login -o json
holds ".data | map_values(@base64d) | .username == \"web\" and (.password | test(\"^$PASSWORD$\"))"
