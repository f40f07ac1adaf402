backends:
  cloud/metal: {lacks_on_a_cloud: [load_balancer]}
  cloud/none: {lacks: [load_balancer, load_balancer_from_a_pod, ingress, certificate_of_an_ingress, egress_address]}
  gateway/haproxy: {}
  gateway/none: {lacks: [ingress, certificate_of_an_ingress]}

templates:
- &bgp {scene: addresses-by-bgp}
- &harmless_bgp {scene: addresses-by-bgp, batch: addresses-by-bgp}
- &own_asn {<<: *harmless_bgp, beside: {cloud.parameters.bgp.nodeASNs: [{nodeSelector: {edge: public}, asn: 65001}]}}
- &second_router
  <<: *bgp
  batch: second-router-of-addresses
  beside: {cloud.parameters.bgp.peers: [{address: $net.30, asn: 64514, password: secret}]}

values:
  cloud/metal/pools: {valid: [[$net.200-$net.239]], slips: [[]]}
  cloud/metal/pools[].name: {valid: [public], slips: [Public Pool]}
  cloud/metal/pools[].addresses: {valid: [[$net.220-$net.239]], slips: [[$net.219-$net.200], [$net.10-$net.19]]}
  cloud/metal/pools[].autoAssign: {valid: [false], slips: [never]}
  cloud/metal/pools[].avoidBuggyIPs: {valid: [true], slips: [[$net.255]]}
  cloud/metal/layer2: {valid: [false], slips: [arp], start: {cloud.parameters.egressAddresses: null}, lacks: [egress_address]}
  cloud/metal/metallb: {valid: [true], slips: [v0.14]}
  cloud/metal/egressAddresses: {valid: [[$net.40-$net.47]], slips: [[$net.50-$net.53]]}
  cloud/metal/egressNodeSelector: {valid: [{edge: public}], slips: [{egress: ture}]}
  cloud/metal/bgp: {<<: *bgp, valid: [{asn: 64600, peers: [{address: $net.13, asn: 64513}]}], slips: [null]}
  cloud/metal/bgp.asn: {<<: *harmless_bgp, valid: [64600], slips: [64513]}
  cloud/metal/bgp.nodeASNs: {<<: *harmless_bgp, valid: [[{nodeSelector: {edge: public}, asn: 65001}]], slips: [[65001]]}
  cloud/metal/bgp.nodeASNs[].nodeSelector: {<<: *own_asn, valid: [{egress: "yes"}], slips: [edge=public]}
  cloud/metal/bgp.nodeASNs[].asn: {<<: *own_asn, valid: [65002], slips: [AS65002]}
  cloud/metal/bgp.hold: {<<: *harmless_bgp, valid: [30], slips: [1]}
  cloud/metal/bgp.peers: {<<: *bgp, valid: [[{address: $net.13, asn: 64513}, {address: $net.31, asn: 64513}]], slips: [[$net.13]]}
  cloud/metal/bgp.peers[].address: {<<: *second_router, valid: [$net.30], slips: [$net.31]}
  cloud/metal/bgp.peers[].asn: {<<: *second_router, valid: [64514], slips: [65414]}
  cloud/metal/bgp.peers[].password: {<<: *second_router, valid: [secret], slips: [Secret]}
  cloud/metal/bgp.peers[].hold: {<<: *harmless_bgp, valid: [12], slips: [12s]}
  cloud/metal/bgp.peers[].bfd: {<<: *harmless_bgp, valid: [300], slips: [3]}
  cloud/metal/bgp.peers[].ebgpMultihop: {<<: *harmless_bgp, valid: [true], slips: [2]}
  cloud/metal/bgp.peers[].nodeSelector: {<<: *harmless_bgp, valid: [{edge: public}], slips: [{edge: pubilc}]}
  cloud/metal/bgp.communities: {<<: *harmless_bgp, valid: [["64512:100"]], slips: [["64512.100"]]}
  cloud/metal/bgp.localPref: {<<: *harmless_bgp, valid: [200], slips: [high]}
  gateway/haproxy/nodeSelector: {valid: [{edge: public}], slips: [{edge: pubilc}]}
  gateway/haproxy/nodePorts: {valid: [21000-21999], slips: [30000-30999]}
  gateway/haproxy/address: {valid: [$net.215], slips: [$net.251]}
  gateway/haproxy/serviceAnnotations: {valid: [{team: shop}], slips: [{moorings.dev/address-pool: mian}], batch: gateway}
  gateway/haproxy/defaultCertificate: {valid: [shop/wildcard], slips: [shop/wildcrad], batch: gateway}
  gateway/haproxy/issuer: {valid: [none], slips: [letsencrypt]}
  gateway/haproxy/channel: {valid: [experimental], slips: [stable]}
  gateway/haproxy/accessLog: {valid: [false], slips: [/var/log/access.log], batch: gateway}
  gateway/haproxy/idleSeconds: {valid: [60], slips: [60s], batch: gateway}
  gateway/haproxy/maxConnections: {valid: [1000], slips: [0], batch: gateway}
  gateway/haproxy/trustedProxies: {valid: [[$net.13/32]], slips: [[cdn.example]], batch: gateway}
  gateway/haproxy/proxyProtocolFrom: {valid: [[192.0.2.0/28]], slips: [[0.0.0.0/0]], batch: gateway}
  gateway/haproxy/hsts: {valid: [max-age=31536000], slips: [true], batch: gateway}
  gateway/haproxy/underscoresInHeaders: {valid: [true], slips: [allow], batch: gateway}
  gateway/haproxy/reloadGraceSeconds: {valid: [3600], slips: [3600000], batch: gateway}
  gateway/haproxy/nodePortsPerNamespace: {valid: [16], slips: [50%], batch: gateway}

untried:
  cloud/libvirt: a lab's nodes are no machines of libvirt, and there is no double of it
