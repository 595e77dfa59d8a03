image: docker.io/library/mariadb:10.11
size: 1Gi
# One key for each user, such as web: {maxUserConnections: 100}
users: {}
