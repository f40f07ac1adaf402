backends:
  network/vxlan: {}
  network/routed: {}
  network/underlay: {}
  network/wireguard: {}
  network/external:
    scenes: [foreign-plugin]
    lacks: [network_policy, host_port, egress_address, connection_to_the_outside]
    is_late: true
  services/nftables: {}
  services/ebpf: {}
  services/external: {no_source: "it needs kube-proxy, which only scripts/upstream.sh builds"}
  services.dns/builtin: {}
  services.dns/external: {no_source: "it needs CoreDNS, which only scripts/upstream.sh builds"}

templates:
- &bgp {scene: pods-by-bgp}
- &harmless_bgp {scene: pods-by-bgp, batch: pods-by-bgp}
- &own_asn {<<: *harmless_bgp, beside: {network.parameters.bgp.nodeASNs: [{nodeSelector: {edge: public}, asn: 65001}]}}
- &second_router {<<: *bgp, beside: {network.parameters.bgp.peers: [{address: $net.30, asn: 64514, password: secret}]}}

values:
  network.podCIDRs:
    valid: [[10.64.0.0/16, 10.65.0.0/16], [10.65.0.0/16], [10.64.0.0/16, "fd64::/48"]]
    slips: [[10.96.0.0/16], [10.64.0.0/16, $net.0/24], [10.65.0.0/24]]
  network.nodePrefix: {valid: [25], slips: [12]}
  network.allocateNodeCIDRs: {valid: [false], slips: [auto]}
  network.mtu: {valid: [1300], slips: [9000, 150]}
  network.swapTo: {valid: [[vxlan, wireguard]], slips: [[wiregaurd]]}
  network/vxlan/probeImage: {valid: ["moorings.dev/busybox:1"], slips: ["moorings.dev/busybox:l"]}
  network/vxlan/confDir: {valid: [/etc/cni/net.d], slips: [/etc/cni/netd]}
  network/vxlan/binDir: {valid: [/opt/cni/bin], slips: [/opt/cni]}
  network/vxlan/stickyAddresses: {valid: [true], slips: [ture]}
  network/vxlan/noMasquerade: {valid: [[192.0.2.0/24]], slips: [[$net.0/24]]}
  network/vxlan/blockSize: {valid: [26], slips: [64]}
  network/vxlan/chained: {valid: [[{type: tuning}]], slips: [[tuning]]}
  network/vxlan/chained[].type: {valid: [bandwidth], slips: [bandwith]}
  network/vxlan/vni: {valid: [42], slips: [42000000]}
  network/vxlan/port: {valid: [4789], slips: [7948]}
  network/vxlan/device: {valid: [vx0], slips: [eth0]}
  network/vxlan/checksumOffload: {valid: [false], slips: [disabled]}
  network/vxlan/directRouting: {valid: [true], slips: [auto]}
  network/underlay/outside: {valid: [true], slips: [$net.1]}
  network/wireguard/listenPort: {valid: [51821], slips: [53]}
  network/wireguard/implementation: {valid: [userspace], slips: [kernel]}
  network/routed/bgp: {<<: *bgp, valid: [{asn: 64600, peers: [{address: $net.13, asn: 64513}]}], slips: [null]}
  network/routed/bgp.asn: {<<: *harmless_bgp, valid: [64600], slips: [64513]}
  network/routed/bgp.nodeASNs: {<<: *harmless_bgp, valid: [[{nodeSelector: {edge: public}, asn: 65001}]], slips: [[65001]]}
  network/routed/bgp.nodeASNs[].nodeSelector: {<<: *own_asn, valid: [{egress: "yes"}], slips: [edge=public]}
  network/routed/bgp.nodeASNs[].asn: {<<: *own_asn, valid: [65002], slips: [AS65002]}
  network/routed/bgp.hold: {<<: *harmless_bgp, valid: [30], slips: [1]}
  network/routed/bgp.peers: {<<: *bgp, valid: [[{address: $net.13, asn: 64513}, {address: $net.31, asn: 64513}]], slips: [[$net.13]]}
  network/routed/bgp.peers[].address: {<<: *second_router, batch: second-router-of-pods, valid: [$net.30], slips: [$net.31]}
  network/routed/bgp.peers[].asn: {<<: *second_router, batch: second-router-of-pods, valid: [64514], slips: [65414]}
  network/routed/bgp.peers[].password: {<<: *second_router, batch: second-router-of-pods, valid: [secret], slips: [Secret]}
  network/routed/bgp.peers[].hold: {<<: *harmless_bgp, valid: [12], slips: [12s]}
  network/routed/bgp.peers[].bfd: {<<: *harmless_bgp, valid: [300], slips: [3]}
  network/routed/bgp.peers[].ebgpMultihop: {<<: *harmless_bgp, valid: [true], slips: [2]}
  network/routed/bgp.peers[].nodeSelector: {<<: *harmless_bgp, valid: [{egress: "yes"}], slips: [{egress: "true"}]}
  services.CIDRs:
    valid: [[10.96.0.0/16, 10.97.0.0/16], [10.97.0.0/16]]
    slips: [[10.96.0.0], [10.96.0.0/16, 10.64.0.0/16], [10.96.0.0/16, "fd96::/112"]]
  services.nodePorts: {valid: [30000-31000], slips: [32767-30000]}
  services/ebpf/podSockets: {valid: [true], slips: [tcp]}
  services/ebpf/shortCut: {valid: [true], slips: [ture]}
  services.dns.domain: {valid: [shop.local], slips: [.cluster.local]}
  services.dns.upstreams: {valid: [["$net.13:5301"]], slips: [["$net.13:5304"], [$net.31]]}
  services.dns.resolvConf: {valid: [$dir/resolv.conf], slips: [$dir/resolve.conf], beside: {services.dns.upstreams: null}}
  services.dns.allowQueriesFrom: {valid: [[$net.0/24, 192.0.2.0/24]], slips: [[$net.31/32]]}
  services.dns.allowMetricsFrom: {valid: [[$net.0/24]], slips: [[$net.0/42]]}
  services.dns.stubDomains: {valid: [{corp: ["$net.13:5303"]}], slips: [{corp: ["$net.13:5304"]}, {crop: ["$net.13:5302"]}]}
  services.dns.hosts: {valid: [{printer.office: [$net.32]}], slips: [{priner.office: [$net.31]}]}
  services.dns.rewrites:
    valid: [{shop.office: sticky-0.shop.svc.cluster.local}]
    slips: [{shop.office: web.shop.cluster.local}]

untried:
  services/ipvs: it needs the kernel of the area `vm`, where an emulated lab is too slow for observers that judge by timeouts
  network/*/cloudMetadata: its observer would have to call a metadata address, which no test does
