#!/bin/sh
# Installs or upgrades three nodes in the Kubernetes cluster that kubectl talks to. The secret is created only once.
#
#   dist/kubernetes.sh [OPTIONS OF KUBECTL]
set -eu
here=$(dirname "$0")
random() { od -An -N"$1" -tx1 /dev/urandom | tr -d ' \n'; }
if [ -z "$(kubectl "$@" get secret kindred --ignore-not-found -o name)" ]; then
	printf 'secret %s\nrequirepass %s\n' "$(random 32)" "$(random 16)" |
		kubectl "$@" create secret generic kindred --from-file=kindred.conf=/dev/stdin
fi
kubectl "$@" apply -f "$here/kubernetes.yaml"
kubectl "$@" rollout status statefulset/kindred
