# ACL users from the Secret loomcache-users, whose key users.conf has a line for each. It is read as the
# configuration file: an aclfile would replace the user "default" and drop its password.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - path: stateful-set.yaml
