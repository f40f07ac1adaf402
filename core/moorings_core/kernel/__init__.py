"""The only package that speaks to the kernel: rtnetlink, nftables, conntrack, IPVS, BPF, namespaces, mounts, loop devices.

There is one module for each interface that the standard library lacks. The main ones are:

    networks       rtnetlink, nftables, wireguard, conntrack, ipvs, bpf; wiring builds whole networks of namespaces
    packets        packet_socket, packet_ring, nflog, nfqueue
    storage        mounts, loop_devices, block_devices, device_mapper, filesystems, btrfs, block_trace
    processes      namespaces, cgroup_tree, thread_view, io_limits, oom_score, proc_files
"""
