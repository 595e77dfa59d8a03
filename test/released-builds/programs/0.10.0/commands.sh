broker=$RELEASED/examples/local-development/broker.yaml
cat >template.yaml <<END
apiVersion: cozystack.io/v1alpha1
kind: CredentialTemplate
metadata: {name: queue.web, namespace: tenant-demo}
spec: {username: web, format: {name: sha256}}
END
postgres other >other.yaml

# The definition of the HelmRelease in other.yaml is not in the input.
expect 0 skipped mintonce check "$broker" template.yaml other.yaml
expect 1 '' mintonce check - < <(sed 's/username: web, //' template.yaml)
expect 1 '' mintonce check - < <(sed 's/producer:/admin:/' "$broker")

# Unquoted values have the types that kubectl gives them.
expect 1 '' mintonce check - < <(sed 's/username: web/username: yes/' template.yaml)
for invalid in 'a: .inf' 'null: a' 'a: &a [*a]'; do expect 2 '' mintonce check - <<<"$invalid"; done

# The mint service ignores the variables of the commands.
MINTONCE_LOG_LEVEL=error MINTONCE_SERVER=$SILENT MINTONCE_TOKEN_FILE=absent MINTONCE_CA_FILE=absent dev -f template.yaml -f other.yaml
http 201 tenant-admin "$DEV/apis/core.cozystack.io/v1alpha1/namespaces/tenant-demo/credentials/queue.web/mint" -X POST
holds '.status.username == "web"'
