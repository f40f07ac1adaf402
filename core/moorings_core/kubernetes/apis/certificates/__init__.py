"""The API group certificates.k8s.io: `certificatesigningrequest`, `clustertrustbundle` and `podcertificaterequest`."""
