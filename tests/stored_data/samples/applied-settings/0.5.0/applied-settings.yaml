applied:
  addons: null
  lab.simulated:
  - name: server
    roles:
    - server
  - name: node-1
  lab.simulation: null
  server.address: null
  server.audit: null
  server.backups: null
  server.certificateNames: null
  server.clusterBackups: null
  server.encryption: null
  server.featureGates: null
  server.oidc: null
  server.podSecurity:
    warn: restricted
  server.run: null
  server.scheduler: null
error: ''
own:
  addons: null
  lab.simulated:
  - name: server
    roles:
    - server
  - name: node-1
  lab.simulation: null
  server.address: null
  server.audit: null
  server.backups: null
  server.certificateNames: null
  server.clusterBackups: null
  server.encryption: null
  server.featureGates: null
  server.oidc: null
  server.podSecurity: null
  server.run: null
  server.scheduler: null
trial: {}
