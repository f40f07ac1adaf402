"""Keeps released import paths working: the old name of a moved module imports the new one.

Both names are one module object, so classes are identical and setting a constant has an effect. Nothing in moorings uses an old name.
Every process imports this file, so it avoids importlib.abc and importlib.util. Source: the Python reference, "The import system"; runpy.
"""

from __future__ import annotations

import sys
from collections.abc import Callable
from importlib import import_module
from importlib.machinery import ModuleSpec
from types import CodeType, ModuleType

MOVED = {
    "moorings_cloud.controller.facts_reader": "moorings_cloud.controller.service_controller",
    "moorings_cloud.gce.access": "moorings_cloud.gce.provider",
    "moorings_cloud.gce.disk_handles": "moorings_cloud.gce.disks",
    "moorings_cloud.libvirt.controller": "moorings_cloud.libvirt.backend",
    "moorings_cni.flows.resolved_names": "moorings_cni.flows.recorder",
    "moorings_cni.network_policy.label_groups": "moorings_cni.network_policy.pod_index",
    "moorings_cni.node_addresses": "moorings_cni.peer_addresses",
    "moorings_core.agent.cloud_swap": "moorings_core.swaps.cloud.node",
    "moorings_core.agent.cluster_file_informer": "moorings_core.client.cluster_file_informer",
    "moorings_core.agent.network_swap": "moorings_core.swaps.network.node",
    "moorings_core.agent.network_swap_plan": "moorings_core.pod_network.announcements",
    "moorings_core.agent.passwords": "moorings_core.client.cluster_passwords",
    "moorings_core.agent.peer_cache": "moorings_core.pod_network.peer_cache",
    "moorings_core.agent.peer_claims": "moorings_core.pod_network.peer_claims",
    "moorings_core.agent.peers": "moorings_core.pod_network.peers",
    "moorings_core.agent.proxy_swap": "moorings_core.swaps.services.node",
    "moorings_core.agent.range_holders": "moorings_core.pod_network.range_holders",
    "moorings_core.agent.storage_swap": "moorings_core.swaps.storage.node",
    "moorings_core.api.admission.policies.parameters": "moorings_core.api.admission.policies.dispatch",
    "moorings_core.api.allocation_hooks": "moorings_core.api.allocation.allocation_hooks",
    "moorings_core.api.body_validation": "moorings_core.api.encoding.body_validation",
    "moorings_core.api.budget_index": "moorings_core.api.writing.eviction",
    "moorings_core.api.cached_pages": "moorings_core.api.cache.cached_pages",
    "moorings_core.api.cluster_ip_allocator": "moorings_core.api.allocation.cluster_ip_allocator",
    "moorings_core.api.codec": "moorings_core.api.encoding.codec",
    "moorings_core.api.collection": "moorings_core.api.cache.collection",
    "moorings_core.api.committer": "moorings_core.api.writing.committer",
    "moorings_core.api.component_statuses": "moorings_core.api.serving.component_statuses",
    "moorings_core.api.connect": "moorings_core.api.serving.connect",
    "moorings_core.api.connect_options": "moorings_core.api.requests.connect_options",
    "moorings_core.api.context": "moorings_core.api.requests.context",
    "moorings_core.api.continue_token": "moorings_core.api.reading.continue_token",
    "moorings_core.api.deadlines": "moorings_core.api.requests.deadlines",
    "moorings_core.api.deletions": "moorings_core.api.writing.deletions",
    "moorings_core.api.device_admin_access": "moorings_core.api.writing.device_admin_access",
    "moorings_core.api.early_authentication": "moorings_core.api.serving.early_authentication",
    "moorings_core.api.eviction": "moorings_core.api.writing.eviction",
    "moorings_core.api.fast_path": "moorings_core.api.serving.fast_path",
    "moorings_core.api.handler": "moorings_core.api.serving.handler",
    "moorings_core.api.health": "moorings_core.api.endpoints.health",
    "moorings_core.api.idle_tunnels": "moorings_core.api.tunnels.idle_tunnels",
    "moorings_core.api.json_body": "moorings_core.api.formats.json_body",
    "moorings_core.api.json_encoding": "moorings_core.api.formats.json_encoding",
    "moorings_core.api.json_errors": "moorings_core.api.formats.json_errors",
    "moorings_core.api.lease_renewal": "moorings_core.api.writing.lease_renewal",
    "moorings_core.api.list_options": "moorings_core.api.requests.list_options",
    "moorings_core.api.metrics_endpoint": "moorings_core.api.endpoints.metrics_endpoint",
    "moorings_core.api.network_flows": "moorings_core.api.serving.network_flows",
    "moorings_core.api.node_ports": "moorings_core.api.allocation.node_ports",
    "moorings_core.api.node_relay": "moorings_core.api.tunnels.node_relay",
    "moorings_core.api.non_resource_urls": "moorings_core.api.endpoints.non_resource_urls",
    "moorings_core.api.object_strategy": "moorings_core.api.writing.object_strategy",
    "moorings_core.api.patcher": "moorings_core.api.writing.patcher",
    "moorings_core.api.pod_binding": "moorings_core.api.writing.pod_binding",
    "moorings_core.api.pod_replicas": "moorings_core.api.writing.pod_replicas",
    "moorings_core.api.pod_status": "moorings_core.api.writing.pod_status",
    "moorings_core.api.pod_tunnels": "moorings_core.api.tunnels.pod_tunnels",
    "moorings_core.api.proxy_rewrite": "moorings_core.api.tunnels.proxy_rewrite",
    "moorings_core.api.reads": "moorings_core.api.reading.reads",
    "moorings_core.api.request_info": "moorings_core.api.requests.request_info",
    "moorings_core.api.response_encoding": "moorings_core.api.encoding.response_encoding",
    "moorings_core.api.reverse_tunnels": "moorings_core.api.tunnels.reverse_tunnels",
    "moorings_core.api.reviews": "moorings_core.api.serving.reviews",
    "moorings_core.api.scale": "moorings_core.api.writing.scale",
    "moorings_core.api.server_side_apply.chunked_sort": "moorings_core.api.server_side_apply.fields_v1",
    "moorings_core.api.service_resolver": "moorings_core.api.tunnels.service_resolver",
    "moorings_core.api.service_transaction": "moorings_core.api.allocation.service_transaction",
    "moorings_core.api.shared_parts": "moorings_core.api.cache.shared_parts",
    "moorings_core.api.state_collector": "moorings_core.api.serving.state_collector",
    "moorings_core.api.status_errors": "moorings_core.api.requests.status_errors",
    "moorings_core.api.version_conversion": "moorings_core.api.reading.version_conversion",
    "moorings_core.api.watch_cache": "moorings_core.api.cache.watch_cache",
    "moorings_core.api.watch_stream": "moorings_core.api.serving.watch_stream",
    "moorings_core.api.watches": "moorings_core.api.reading.watches",
    "moorings_core.api.write_options": "moorings_core.api.writing.write_options",
    "moorings_core.api.write_planner": "moorings_core.api.writing.write_planner",
    "moorings_core.api.writes": "moorings_core.api.writing.writes",
    "moorings_core.api.writing.budget_index": "moorings_core.api.writing.eviction",
    "moorings_core.api.yaml_body": "moorings_core.api.formats.yaml_body",
    "moorings_core.apis.apps.statefulset.defaults": "moorings_core.apis.apps.statefulset.strategy",
    "moorings_core.apis.autoscaling.horizontalpodautoscaler.defaults": "moorings_core.apis.autoscaling.horizontalpodautoscaler.strategy",
    "moorings_core.apis.batch.cronjob.defaults": "moorings_core.apis.batch.cronjob.strategy",
    "moorings_core.apis.core.persistentvolume.defaults": "moorings_core.apis.core.persistentvolume.strategy",
    "moorings_core.apis.core.persistentvolumeclaim.defaults": "moorings_core.apis.core.persistentvolumeclaim.strategy",
    "moorings_core.apis.core.pod.validation.container_state_transitions": "moorings_core.apis.core.pod.validation.status",
    "moorings_core.apis.core.pod.validation.dns_config": "moorings_core.apis.core.pod.validation.pod_spec",
    "moorings_core.apis.core.pod.validation.host_namespaces": "moorings_core.apis.core.pod.validation.pod_spec",
    "moorings_core.apis.core.pod.validation.resource_claims": "moorings_core.apis.core.pod.validation.pod_spec",
    "moorings_core.apis.core.service.defaults": "moorings_core.apis.core.service.strategy",
    "moorings_core.apis.resource.resourceslice.defaults": "moorings_core.apis.resource.resourceslice.strategy",
    "moorings_core.capacity.gangs": "moorings_core.capacity.cluster_copy",
    "moorings_core.cli.addon_access": "moorings_core.server.addon_access",
    "moorings_core.cli.backup_schedule": "moorings_core.server.backup_schedule",
    "moorings_core.cli.ca_rotation_driver": "moorings_core.operations.keys.ca_rotation_driver",
    "moorings_core.cli.ca_rotation_follower": "moorings_core.server.ca_rotation_follower",
    "moorings_core.cli.cis_checks": "moorings_core.operations.cis",
    "moorings_core.cli.cloud_departure": "moorings_core.swaps.cloud.departure",
    "moorings_core.cli.cloud_swap": "moorings_core.swaps.cloud.server",
    "moorings_core.cli.cluster_findings": "moorings_core.health.cluster_findings",
    "moorings_core.cli.install_checks": "moorings_core.operations.install.install_checks",
    "moorings_core.cli.install_wait": "moorings_core.operations.install.install_wait",
    "moorings_core.cli.join": "moorings_core.operations.install.join",
    "moorings_core.cli.scheduled_backup": "moorings_core.server.scheduled_backup",
    "moorings_core.cli.server_certificates": "moorings_core.server.certificates",
    "moorings_core.cli.server_keys": "moorings_core.server.ca_rotation_follower",
    "moorings_core.cli.server_store": "moorings_core.server.store_choice",
    "moorings_core.cli.stage_access": "moorings_core.server.stage_access",
    "moorings_core.cli.systemd_units": "moorings_core.operations.install.systemd_units",
    "moorings_core.cli.upgrade_findings": "moorings_core.operations.status.upgrade_findings",
    "moorings_core.cli.volume_findings": "moorings_core.health.volume_findings",
    "moorings_core.config.released_backends": "moorings_core.compatibility.backends",
    "moorings_core.controllers.podautoscaler.status": "moorings_core.controllers.podautoscaler.horizontal",
    "moorings_core.cri.memory_controls": "moorings_core.cri.messages",
    "moorings_core.duplex": "moorings_core.http.duplex",
    "moorings_core.histogram": "moorings_core.monitoring.histogram",
    "moorings_core.kubelet.container_log_status": "moorings_core.kubelet.container_runs",
    "moorings_core.kubelet.credential_provider_tokens": "moorings_core.kubelet.credential_providers",
    "moorings_core.kubelet.dra.container_devices": "moorings_core.kubelet.dra.manager",
    "moorings_core.kubelet.image_puller": "moorings_core.kubelet.image_manager",
    "moorings_core.kubelet.streams.spdy_dictionary": "moorings_core.kubelet.streams.spdy",
    "moorings_core.metrics": "moorings_core.monitoring.metrics",
    "moorings_core.metrics_protobuf": "moorings_core.monitoring.metrics_protobuf",
    "moorings_core.moved_modules": "moorings_core.compatibility.moved_modules",
    "moorings_core.native_histogram": "moorings_core.monitoring.native_histogram",
    "moorings_core.operations.apply.file_update": "moorings_core.operations.apply.execution",
    "moorings_core.operations.clusters.account": "moorings_core.operations.clusters.creation",
    "moorings_core.operations.clusters.deletion_losses": "moorings_core.operations.clusters.deletion",
    "moorings_core.operations.clusters.host_keys": "moorings_core.operations.clusters.cloud_logins",
    "moorings_core.operations.clusters.node_addresses": "moorings_core.operations.clusters.preflight",
    "moorings_core.operations.errors": "moorings_core.command_errors",
    "moorings_core.operations.status.backup_findings": "moorings_core.health.backup_findings",
    "moorings_core.operations.status.cluster_findings": "moorings_core.health.cluster_findings",
    "moorings_core.operations.status.volume_findings": "moorings_core.health.volume_findings",
    "moorings_core.ports.released": "moorings_core.compatibility.port_shims",
    "moorings_core.ports.released_types": "moorings_core.compatibility.port_types",
    "moorings_core.scheduler.accessible": "moorings_core.scheduler.volumes.accessible",
    "moorings_core.scheduler.affinity_index": "moorings_core.scheduler.state.affinity_index",
    "moorings_core.scheduler.affinity_terms": "moorings_core.scheduler.state.affinity_terms",
    "moorings_core.scheduler.attach_room": "moorings_core.scheduler.volumes.attach_room",
    "moorings_core.scheduler.available_volumes": "moorings_core.scheduler.volumes.available_volumes",
    "moorings_core.scheduler.binding_cycle": "moorings_core.scheduler.cycles.binding_cycle",
    "moorings_core.scheduler.built_in_profiles": "moorings_core.scheduler.profiles.built_in_profiles",
    "moorings_core.scheduler.candidate_cache": "moorings_core.scheduler.default_preemption.candidate_cache",
    "moorings_core.scheduler.closest_node": "moorings_core.scheduler.placement.closest_node",
    "moorings_core.scheduler.cluster_events": "moorings_core.scheduler.state.cluster_events",
    "moorings_core.scheduler.default_selector": "moorings_core.scheduler.state.default_selector",
    "moorings_core.scheduler.disruption_budgets": "moorings_core.scheduler.default_preemption.disruption_budgets",
    "moorings_core.scheduler.domain_tally": "moorings_core.scheduler.state.domain_tally",
    "moorings_core.scheduler.dynamic_resources.structured.counting": "moorings_core.scheduler.dynamic_resources.structured.search",
    "moorings_core.scheduler.equivalence_cache": "moorings_core.scheduler.placement.equivalence_cache",
    "moorings_core.scheduler.equivalence_class": "moorings_core.scheduler.placement.equivalence_class",
    "moorings_core.scheduler.failure_handler": "moorings_core.scheduler.cycles.failure_handler",
    "moorings_core.scheduler.find_matching_volumes": "moorings_core.scheduler.volumes.find_matching_volumes",
    "moorings_core.scheduler.gang_cycle": "moorings_core.scheduler.gang_scheduling.gang_cycle",
    "moorings_core.scheduler.gang_failure": "moorings_core.scheduler.gang_scheduling.gang_failure",
    "moorings_core.scheduler.gang_live_trial": "moorings_core.scheduler.gang_scheduling.gang_live_trial",
    "moorings_core.scheduler.gang_members": "moorings_core.scheduler.gang_scheduling.gang_members",
    "moorings_core.scheduler.gang_permit": "moorings_core.scheduler.gang_scheduling.gang_cycle",
    "moorings_core.scheduler.gang_reports": "moorings_core.scheduler.gang_scheduling.gang_reports",
    "moorings_core.scheduler.gang_scheduling.gang_permit": "moorings_core.scheduler.gang_scheduling.gang_cycle",
    "moorings_core.scheduler.gang_trial": "moorings_core.scheduler.gang_scheduling.gang_trial",
    "moorings_core.scheduler.gangs": "moorings_core.scheduler.gang_scheduling.gangs",
    "moorings_core.scheduler.group_rules": "moorings_core.scheduler.placement.group_rules",
    "moorings_core.scheduler.informers": "moorings_core.scheduler.state.informers",
    "moorings_core.scheduler.inter_pod_affinity": "moorings_core.scheduler.placement.inter_pod_affinity",
    "moorings_core.scheduler.label_index": "moorings_core.scheduler.state.label_index",
    "moorings_core.scheduler.listers": "moorings_core.scheduler.state.listers",
    "moorings_core.scheduler.matching_pods": "moorings_core.scheduler.state.matching_pods",
    "moorings_core.scheduler.node_array_types": "moorings_core.scheduler.state.node_array_types",
    "moorings_core.scheduler.node_distance": "moorings_core.scheduler.placement.node_distance",
    "moorings_core.scheduler.node_domains": "moorings_core.scheduler.state.node_domains",
    "moorings_core.scheduler.node_filters": "moorings_core.scheduler.placement.node_filters",
    "moorings_core.scheduler.node_groups": "moorings_core.scheduler.placement.node_groups",
    "moorings_core.scheduler.node_images": "moorings_core.scheduler.state.node_images",
    "moorings_core.scheduler.node_info": "moorings_core.scheduler.state.node_info",
    "moorings_core.scheduler.node_ranking": "moorings_core.scheduler.placement.node_ranking",
    "moorings_core.scheduler.node_selector_masks": "moorings_core.scheduler.state.node_selector_masks",
    "moorings_core.scheduler.node_volume_limits": "moorings_core.scheduler.volumes.node_volume_limits",
    "moorings_core.scheduler.nominator": "moorings_core.scheduler.default_preemption.nominator",
    "moorings_core.scheduler.packing": "moorings_core.scheduler.profiles.packing",
    "moorings_core.scheduler.pending_writes": "moorings_core.scheduler.cycles.pending_writes",
    "moorings_core.scheduler.placement.scores_ahead": "moorings_core.scheduler.placement.node_ranking",
    "moorings_core.scheduler.pod_info": "moorings_core.scheduler.state.pod_info",
    "moorings_core.scheduler.pod_resources": "moorings_core.scheduler.state.pod_resources",
    "moorings_core.scheduler.pod_scheduled_condition": "moorings_core.scheduler.cycles.pod_scheduled_condition",
    "moorings_core.scheduler.pods_by_label": "moorings_core.scheduler.state.pods_by_label",
    "moorings_core.scheduler.position_changes": "moorings_core.scheduler.state.position_changes",
    "moorings_core.scheduler.preemption": "moorings_core.scheduler.default_preemption.preemption",
    "moorings_core.scheduler.preemption_executor": "moorings_core.scheduler.cycles.preemption_executor",
    "moorings_core.scheduler.profile": "moorings_core.scheduler.profiles.profile",
    "moorings_core.scheduler.reclaimed_pods": "moorings_core.scheduler.volumes.reclaimed_pods",
    "moorings_core.scheduler.recorders": "moorings_core.scheduler.cycles.recorders",
    "moorings_core.scheduler.requests_by_priority": "moorings_core.scheduler.state.requests_by_priority",
    "moorings_core.scheduler.resource_scores": "moorings_core.scheduler.placement.resource_scores",
    "moorings_core.scheduler.schedule_one": "moorings_core.scheduler.placement.schedule_one",
    "moorings_core.scheduler.scheduling_cycle": "moorings_core.scheduler.cycles.scheduling_cycle",
    "moorings_core.scheduler.scores_ahead": "moorings_core.scheduler.placement.node_ranking",
    "moorings_core.scheduler.scoring_strategies": "moorings_core.scheduler.profiles.scoring_strategies",
    "moorings_core.scheduler.search_progress": "moorings_core.scheduler.default_preemption.search_progress",
    "moorings_core.scheduler.storage_capacities": "moorings_core.scheduler.volumes.storage_capacities",
    "moorings_core.scheduler.topology_spread": "moorings_core.scheduler.placement.topology_spread",
    "moorings_core.scheduler.unbound_claims": "moorings_core.scheduler.volumes.unbound_claims",
    "moorings_core.scheduler.unschedulable_classes": "moorings_core.scheduler.placement.unschedulable_classes",
    "moorings_core.scheduler.victim_selection": "moorings_core.scheduler.default_preemption.victim_selection",
    "moorings_core.scheduler.victims": "moorings_core.scheduler.default_preemption.victims",
    "moorings_core.scheduler.volume_binding": "moorings_core.scheduler.volumes.volume_binding",
    "moorings_core.scheduler.volume_filter": "moorings_core.scheduler.volumes.volume_filter",
    "moorings_core.scheduler.volume_listers": "moorings_core.scheduler.volumes.volume_listers",
    "moorings_core.scheduler.volume_zone": "moorings_core.scheduler.volumes.volume_zone",
    "moorings_core.scheduler.waiting_for_claims": "moorings_core.scheduler.volumes.waiting_for_claims",
    "moorings_core.scheme.custom_resources.cel_cost": "moorings_core.scheme.custom_resources.cel_rule_validation",
    "moorings_core.server.keys": "moorings_core.server.ca_rotation_follower",
    "moorings_core.store.swap_controller": "moorings_core.swaps.store.steps",
    "moorings_core.swaps.gateway.address_trial": "moorings_core.swaps.gateway.steps",
    "moorings_core.swaps.gateway.journal": "moorings_core.swaps.gateway.node",
    "moorings_core.swaps.services.probe_service": "moorings_core.swaps.services.steps",
    "moorings_core.swaps.validation": "moorings_core.swaps.phases",
    "moorings_core.volume_mover.receiving": "moorings_core.volume_mover.mover",
    "moorings_core.websocket": "moorings_core.http.websocket",
    "moorings_csi.ceph.freeze_controller": "moorings_csi.ceph.group_controller",
    "moorings_csi.disks.errors": "moorings_csi.disks.operations",
    "moorings_csi.threads": "moorings_core.threads",
    "moorings_gateway.controller.retries": "moorings_gateway.controller.route_rules",
    "moorings_gateway.haproxy.port_probe": "moorings_gateway.haproxy.driver",
    "moorings_gateway.haproxy.shared_lists": "moorings_gateway.haproxy.maps",
    "moorings_gateway.haproxy.user_lists": "moorings_gateway.haproxy.maps",
    "moorings_gateway.node.threads": "moorings_core.threads",
    "moorings_labs.access.direct_apply": "moorings_labs._released.kubectl_apply",
    "moorings_labs.access.direct_get": "moorings_labs._released.kubectl_calls",
    "moorings_labs.access.direct_wait": "moorings_labs._released.kubectl_calls",
    "moorings_labs.access.direct_writes": "moorings_labs._released.kubectl_calls",
    "moorings_labs.access.plain_yaml": "moorings_labs._released.plain_yaml",
    "moorings_labs.add_remove_node": "moorings_labs.lifecycle.add_remove_node",
    "moorings_labs.api_port": "moorings_labs.access.api_port",
    "moorings_labs.audit": "moorings_labs.host.leak_check",
    "moorings_labs.bundled_files": "moorings_labs.bundled.bundled_files",
    "moorings_labs.busybox": "moorings_labs.host.busybox",
    "moorings_labs.certificates": "moorings_labs.lifecycle.certificates",
    "moorings_labs.cgroups": "moorings_labs.host.cgroups",
    "moorings_labs.change_plan": "moorings_core.operations.apply.change_plan",
    "moorings_labs.cli.apply": "moorings_core.cli.apply",
    "moorings_labs.cli.backends": "moorings_core.cli.backends",
    "moorings_labs.cli.completion": "moorings_core.cli.completion",
    "moorings_labs.cli.connection": "moorings_labs._released.connection",
    "moorings_labs.cli.diff": "moorings_core.cli.diff",
    "moorings_labs.cli.schema": "moorings_core.cli.schema",
    "moorings_labs.cli.swap": "moorings_labs._released.swap_commands",
    "moorings_labs.cli.volume": "moorings_core.cli.volume",
    "moorings_labs.cloud_nodes": "moorings_core.operations.nodes.cloud_nodes",
    "moorings_labs.cluster_needs": "moorings_labs.lifecycle.cluster_needs",
    "moorings_labs.demo": "moorings_labs.bundled.demo",
    "moorings_labs.direct_get": "moorings_labs._released.kubectl_calls",
    "moorings_labs.doctor": "moorings_labs.host.doctor",
    "moorings_labs.drain": "moorings_core.client.drain",
    "moorings_labs.egress_layout": "moorings_labs.networking.egress_layout",
    "moorings_labs.example_files": "moorings_labs.bundled.example_files",
    "moorings_labs.exchange": "moorings_labs.swap",
    "moorings_labs.export": "moorings_labs.diagnostics.export",
    "moorings_labs.faults.links": "moorings_labs._released.fault_links",
    "moorings_labs.file_lock": "moorings_core.file_lock",
    "moorings_labs.forwarder": "moorings_labs.networking.forwarder",
    "moorings_labs.golden": "moorings_labs.image.golden_image",
    "moorings_labs.golden_image": "moorings_labs.image.golden_image",
    "moorings_labs.host_images": "moorings_labs.image.host_images",
    "moorings_labs.host_packages": "moorings_labs.host.host_packages",
    "moorings_labs.image_architecture": "moorings_labs.image.image_architecture",
    "moorings_labs.image_archive": "moorings_labs.image.image_archive",
    "moorings_labs.image_loading": "moorings_labs.lifecycle.image_loading",
    "moorings_labs.images": "moorings_labs.image.image_archive",
    "moorings_labs.ingress_address": "moorings_labs.access.ingress_address",
    "moorings_labs.init": "moorings_labs.node.node_init",
    "moorings_labs.kubeconfig_contexts": "moorings_labs.access.kubeconfig_contexts",
    "moorings_labs.kubeconfig_file": "moorings_labs.access.kubeconfig_file",
    "moorings_labs.kubectl_program": "moorings_labs.host.kubectl_program",
    "moorings_labs.lab_argument": "moorings_labs.cli.lab_argument",
    "moorings_labs.lab_lifecycle": "moorings_labs.lifecycle.lab_lifecycle",
    "moorings_labs.lab_status": "moorings_labs.lifecycle.lab_status",
    "moorings_labs.leak_check": "moorings_labs.host.leak_check",
    "moorings_labs.load_balancer_pool": "moorings_labs.networking.load_balancer_pool",
    "moorings_labs.locks": "moorings_labs.lifecycle.locks",
    "moorings_labs.name_validation": "moorings_labs.lifecycle.name_validation",
    "moorings_labs.netns_exec": "moorings_labs.host.netns_exec",
    "moorings_labs.network": "moorings_labs.networking.network",
    "moorings_labs.node_files": "moorings_labs.node.node_files",
    "moorings_labs.node_init": "moorings_labs.node.node_init",
    "moorings_labs.node_namespaces": "moorings_labs.node.node_namespaces",
    "moorings_labs.node_overrides": "moorings_labs.node.node_overrides",
    "moorings_labs.node_processes": "moorings_labs.node.node_processes",
    "moorings_labs.node_zygote": "moorings_labs.node.node_zygote",
    "moorings_labs.oci": "moorings_labs.host.oci_runtime",
    "moorings_labs.oci_runtime": "moorings_labs.host.oci_runtime",
    "moorings_labs.output": "moorings_core.terminal.output",
    "moorings_labs.pools": "moorings_labs.networking.load_balancer_pool",
    "moorings_labs.port_publishing": "moorings_labs.access.port_publishing",
    "moorings_labs.preflight": "moorings_labs.lifecycle.preflight",
    "moorings_labs.progress": "moorings_core.terminal.progress",
    "moorings_labs.reachability": "moorings_labs.access.reachability",
    "moorings_labs.removal": "moorings_labs.lifecycle.removal",
    "moorings_labs.signals": "moorings_core.terminal.signals",
    "moorings_labs.simulated_nodes": "moorings_labs.lifecycle.simulated_nodes",
    "moorings_labs.snapshotter": "moorings_labs.host.snapshotter",
    "moorings_labs.storage": "moorings_labs._released.storage",
    "moorings_labs.storage.cluster_view": "moorings_core.swaps.storage.cluster_view",
    "moorings_labs.storage.following": "moorings_core.operations.volumes.following",
    "moorings_labs.storage.former_volumes": "moorings_core.operations.volumes.former_volumes",
    "moorings_labs.storage.moves": "moorings_core.swaps.storage.moves",
    "moorings_labs.storage.new_drivers": "moorings_core.swaps.storage.new_drivers",
    "moorings_labs.storage_readiness": "moorings_labs.lifecycle.storage_readiness",
    "moorings_labs.volume_loops": "moorings_labs.host.volume_loops",
    "moorings_proxy.dns.stub_domains": "moorings_proxy.dns.resolver",
    "moorings_proxy.http_pages": "moorings_core.http.pages",
    "moorings_proxy.threads": "moorings_core.threads",
}
"""Old name: new name, sorted. A package's entry covers its subpackages and modules"""

RENAMED = {
    "moorings_labs.golden": {"GoldenError": "GoldenImageError"},
    "moorings_labs.oci": {"NoProgram": "NoOciRuntime"},
}
"""Names inside a moved module, by the module's old name"""


def new_name(name: str) -> str | None:
    """Return where a module has moved, None if it has not."""
    if name in MOVED:
        return MOVED[name]
    package, _, module = name.rpartition(".")
    new_package = new_name(package) if package else None
    return f"{new_package}.{module}" if new_package else None


def _in_current_package(name: str) -> str:
    package, _, module = name.rpartition(".")
    return f"{new_name(package) or package}.{module}"


FROM_IMPORTS = {_in_current_package(old): new for old, new in MOVED.items()}
"""`from OLD_PACKAGE import module` searches under the package's new name, even if the module has moved elsewhere"""


def names_moved_to(*modules: str) -> Callable[[str], object]:
    """Return the `__getattr__` of a module that stays, while some of its released names have moved to these."""

    def find(name: str) -> object:
        if not name.startswith("_"):
            for module in map(import_module, modules):
                if hasattr(module, name):
                    return getattr(module, name)
        raise AttributeError(f"no such name in this module: {name!r}")

    return find


class _Loader:
    def __init__(self, target: str) -> None:
        self._target = target

    def create_module(self, spec: ModuleSpec) -> None:
        return None

    def exec_module(self, placeholder: ModuleType) -> None:
        module = import_module(self._target)
        for old, new in RENAMED.get(placeholder.__name__, {}).items():
            setattr(module, old, getattr(module, new))
        sys.modules[placeholder.__name__] = module

    def get_code(self, name: str) -> CodeType:
        """Serve `python -m OLD`, which a running process of a release may start after the package was upgraded."""
        return compile(f"import runpy; runpy.run_module({self._target!r}, run_name='__main__', alter_sys=True)", name, "exec")


class Finder:
    """Must precede Python's path finder, which would load a moved package's modules a second time under their old names."""

    def find_spec(self, name: str, path: object = None, target: object = None) -> ModuleSpec | None:
        """Return the spec of an old name."""
        successor = FROM_IMPORTS.get(name) or new_name(name)
        return ModuleSpec(name, _Loader(successor)) if successor else None  # type: ignore[arg-type]
