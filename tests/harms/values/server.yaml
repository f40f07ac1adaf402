backends:
  server.store/sqlite: {}
  server.store/memory: {}
  server.store/etcd: {parameters: {endpoints: ["http://$net.13:2379"]}, is_late: true}

templates:
- &oidc {batch: server, beside: {"server.oidc[].issuer": "https://$net.13:9443", "server.oidc[].clientID": shop}}
- &backups {batch: server, beside: {server.backups.to: $dir/backups}}
- &tls
  beside:
    server.store.parameters: {endpoints: ["https://$net.13:2479"], prefix: secure, ca: $dir/tls.crt, cert: $dir/tls.crt, key: $dir/tls.key}

values:
  apiVersion: {valid: [moorings/v1], slips: [v1], batch: server}
  kind: {valid: [Cluster], slips: [cluster], batch: server}
  metadata.name: {valid: [other], slips: [My Cluster]}
  server.run: {valid: [[api, controllers]], slips: [[controllers, scheduler]]}
  server.port: {valid: [7443], slips: [64430000]}
  server.address: {valid: [$net.7], slips: ["$net.7:6443"], batch: server}
  server.certificateNames: {valid: [[api.example]], slips: [["https://api.example"]], batch: server}
  server.oidc[].issuer: {<<: *oidc, valid: ["https://$net.13:9443"], slips: ["$net.13:9443"]}
  server.oidc[].clientID: {<<: *oidc, valid: [shop], slips: [""]}
  server.oidc[].usernameClaim: {<<: *oidc, valid: [email], slips: [[email]]}
  server.oidc[].usernamePrefix: {<<: *oidc, valid: ["oidc:"], slips: [{oidc: null}]}
  server.oidc[].groupsClaim: {<<: *oidc, valid: [groups], slips: [[groups]]}
  server.oidc[].groupsPrefix: {<<: *oidc, valid: ["oidc:"], slips: ["system:"]}
  server.oidc[].requiredClaims: {<<: *oidc, valid: [{hd: example.org}], slips: [hd=example.org]}
  server.oidc[].signingAlgorithms: {<<: *oidc, valid: [[ES256]], slips: [[HS256]]}
  server.oidc[].caFile: {<<: *oidc, valid: [$dir/tls.crt], slips: [$dir/tls.key]}
  server.audit.enabled: {valid: [false], slips: [flase]}
  server.audit.policy: {valid: [$dir/audit-policy.yaml], slips: [$dir/audit-policy.yml], batch: server}
  server.audit.directory: {valid: [$dir/audit-2], slips: [$dir/resolv.conf], batch: server}
  server.audit.maxSize: {valid: [50Mi], slips: [50m], batch: server}
  server.audit.keep: {valid: [3], slips: [7d], batch: server}
  server.encryption.resources: {valid: [[configmaps]], slips: [[Secrets]]}
  server.podSecurity.enforce: {valid: [baseline, restricted], slips: [Baseline]}
  server.podSecurity.audit: {valid: [restricted], slips: [true], batch: server}
  server.podSecurity.warn: {valid: [privileged], slips: [priviledged], batch: server}
  server.podSecurity.exemptNamespaces:
    start: {server.podSecurity: {enforce: baseline, exemptNamespaces: [kube-system, shop]}}
    valid: [[kube-system, shop, tools]]
    slips: [[kube-system, shpo]]
  server.backups.to: {valid: [$dir/backups], slips: [backups], batch: server}
  server.backups.every: {<<: *backups, valid: [30m], slips: [daily]}
  server.backups.keep: {<<: *backups, valid: [100], slips: [0]}
  server.backups.maxAge: {<<: *backups, valid: [60d], slips: [6m]}
  server.scheduler: {valid: [packing], slips: [packed], batch: server}
  server.featureGates.GenericWorkload: {valid: [true], slips: [enabled], batch: server}
  server.store/etcd/endpoints: {valid: [["http://$net.13:2379", "http://$net.13:2379/"]], slips: [["http://$net.13:2397"]]}
  server.store/etcd/prefix: {valid: [shop], slips: [[shop]]}
  server.store/etcd/transaction: {valid: [64], slips: [1280]}
  server.store/etcd/ca: {<<: *tls, batch: etcd, valid: [$dir/tls.crt], slips: [$dir/ca.crt]}
  server.store/etcd/cert: {<<: *tls, batch: etcd, valid: [$dir/tls.crt], slips: [$dir/tls.key]}
  server.store/etcd/key: {<<: *tls, batch: etcd, valid: [$dir/tls.key], slips: [$dir/tls.crt]}

untried:
  server.clusterBackups.*: only a created cluster is given its repository's password; tests/e2e/recovery runs the schedule
  server.backups.endpoint: a lab's server has no credentials for S3, and the SDK would look for them at a metadata address
  addons[].*: this repository has no addon
