# Joins the base's ports 6379 and 6381 in one entry, so that removing it closes all plaintext. The base
# has no range itself, because some network plugins ignore `endPort`.
- {op: test, path: /spec/ingress/1/ports/0/port, value: 6379}
- {op: test, path: /spec/ingress/1/ports/2/port, value: 6381}
- {op: remove, path: /spec/ingress/1/ports/2}
- {op: add, path: /spec/ingress/1/ports/0/endPort, value: 6381}
