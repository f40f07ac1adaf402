"""The Strategy of every kind.

Source: the storage that upstream's pkg/registry installs for each resource.
"""

from collections.abc import Mapping

from moorings_core.base.scheme.custom_resources.warnings import custom
from moorings_core.base.scheme.facts import is_built_in
from moorings_core.kubernetes.apis.admissionregistration import admissionpolicy, admissionpolicybinding, webhookconfiguration
from moorings_core.kubernetes.apis.apiextensions import customresourcedefinition
from moorings_core.kubernetes.apis.apiregistration import apiservice
from moorings_core.kubernetes.apis.apps import controllerrevision, daemonset, deployment, replicaset
from moorings_core.kubernetes.apis.apps.statefulset import strategy as statefulset
from moorings_core.kubernetes.apis.autoscaling.horizontalpodautoscaler import strategy as horizontalpodautoscaler
from moorings_core.kubernetes.apis.batch.cronjob import strategy as cronjob
from moorings_core.kubernetes.apis.batch.job import strategy as job
from moorings_core.kubernetes.apis.certificates import certificatesigningrequest, clustertrustbundle, podcertificaterequest
from moorings_core.kubernetes.apis.coordination import lease
from moorings_core.kubernetes.apis.core import (
    componentstatus,
    configmap,
    endpoints,
    event,
    limitrange,
    namespace,
    node,
    podtemplate,
    replicationcontroller,
    resourcequota,
    secret,
    serviceaccount,
)
from moorings_core.kubernetes.apis.core.persistentvolume import strategy as persistentvolume
from moorings_core.kubernetes.apis.core.persistentvolumeclaim import strategy as persistentvolumeclaim
from moorings_core.kubernetes.apis.core.pod import strategy as pod
from moorings_core.kubernetes.apis.core.service import strategy as service
from moorings_core.kubernetes.apis.discovery import endpointslice
from moorings_core.kubernetes.apis.flowcontrol import flowschema, prioritylevelconfiguration
from moorings_core.kubernetes.apis.networking import ingress, ingressclass, ipaddress, networkpolicy, servicecidr
from moorings_core.kubernetes.apis.node import runtimeclass
from moorings_core.kubernetes.apis.policy import poddisruptionbudget
from moorings_core.kubernetes.apis.rbac import role, rolebinding
from moorings_core.kubernetes.apis.resource import deviceclass, devicetaintrule, resourceclaimtemplate
from moorings_core.kubernetes.apis.resource.resourceclaim import strategy as resourceclaim
from moorings_core.kubernetes.apis.resource.resourceslice import strategy as resourceslice
from moorings_core.kubernetes.apis.scheduling import podgroup, priorityclass, workload
from moorings_core.kubernetes.apis.storage import (
    csidriver,
    csinode,
    csistoragecapacity,
    storageclass,
    volumeattachment,
    volumeattributesclass,
)
from moorings_core.kubernetes.apis.storagemigration import storageversionmigration
from moorings_core.ports.objects import Resource

from .strategy import ALL_METADATA, Strategy

STRATEGIES: Mapping[tuple[str, str], Strategy] = {
    ("", "componentstatuses"): componentstatus.STRATEGY,
    ("", "configmaps"): configmap.STRATEGY,
    ("", "endpoints"): endpoints.STRATEGY,
    ("", "events"): event.EVENT,
    ("", "limitranges"): limitrange.STRATEGY,
    ("", "namespaces"): namespace.STRATEGY,
    ("", "nodes"): node.STRATEGY,
    ("", "persistentvolumeclaims"): persistentvolumeclaim.STRATEGY,
    ("", "persistentvolumes"): persistentvolume.STRATEGY,
    ("", "pods"): pod.STRATEGY,
    ("", "podtemplates"): podtemplate.STRATEGY,
    ("", "replicationcontrollers"): replicationcontroller.STRATEGY,
    ("", "resourcequotas"): resourcequota.STRATEGY,
    ("", "secrets"): secret.STRATEGY,
    ("", "serviceaccounts"): serviceaccount.STRATEGY,
    ("", "services"): service.STRATEGY,
    ("admissionregistration.k8s.io", "mutatingadmissionpolicies"): admissionpolicy.MUTATING_ADMISSION_POLICY,
    ("admissionregistration.k8s.io", "mutatingadmissionpolicybindings"): admissionpolicybinding.MUTATING_ADMISSION_POLICY_BINDING,
    ("admissionregistration.k8s.io", "mutatingwebhookconfigurations"): webhookconfiguration.MUTATING_WEBHOOK_CONFIGURATION,
    ("admissionregistration.k8s.io", "validatingadmissionpolicies"): admissionpolicy.VALIDATING_ADMISSION_POLICY,
    ("admissionregistration.k8s.io", "validatingadmissionpolicybindings"): admissionpolicybinding.VALIDATING_ADMISSION_POLICY_BINDING,
    ("admissionregistration.k8s.io", "validatingwebhookconfigurations"): webhookconfiguration.VALIDATING_WEBHOOK_CONFIGURATION,
    ("apiextensions.k8s.io", "customresourcedefinitions"): customresourcedefinition.STRATEGY,
    ("apiregistration.k8s.io", "apiservices"): apiservice.STRATEGY,
    ("apps", "controllerrevisions"): controllerrevision.STRATEGY,
    ("apps", "daemonsets"): daemonset.STRATEGY,
    ("apps", "deployments"): deployment.STRATEGY,
    ("apps", "replicasets"): replicaset.STRATEGY,
    ("apps", "statefulsets"): statefulset.STRATEGY,
    ("autoscaling", "horizontalpodautoscalers"): horizontalpodautoscaler.STRATEGY,
    ("batch", "cronjobs"): cronjob.STRATEGY,
    ("batch", "jobs"): job.STRATEGY,
    ("certificates.k8s.io", "certificatesigningrequests"): certificatesigningrequest.STRATEGY,
    ("certificates.k8s.io", "clustertrustbundles"): clustertrustbundle.STRATEGY,
    ("certificates.k8s.io", "podcertificaterequests"): podcertificaterequest.STRATEGY,
    ("coordination.k8s.io", "leases"): lease.STRATEGY,
    ("discovery.k8s.io", "endpointslices"): endpointslice.STRATEGY,
    ("events.k8s.io", "events"): event.NEW_EVENT,
    ("flowcontrol.apiserver.k8s.io", "flowschemas"): flowschema.STRATEGY,
    ("flowcontrol.apiserver.k8s.io", "prioritylevelconfigurations"): prioritylevelconfiguration.STRATEGY,
    ("networking.k8s.io", "ingressclasses"): ingressclass.STRATEGY,
    ("networking.k8s.io", "ingresses"): ingress.STRATEGY,
    ("networking.k8s.io", "ipaddresses"): ipaddress.STRATEGY,
    ("networking.k8s.io", "networkpolicies"): networkpolicy.STRATEGY,
    ("networking.k8s.io", "servicecidrs"): servicecidr.STRATEGY,
    ("node.k8s.io", "runtimeclasses"): runtimeclass.STRATEGY,
    ("policy", "poddisruptionbudgets"): poddisruptionbudget.STRATEGY,
    ("rbac.authorization.k8s.io", "clusterrolebindings"): rolebinding.CLUSTER_ROLE_BINDING,
    ("rbac.authorization.k8s.io", "clusterroles"): role.CLUSTER_ROLE,
    ("rbac.authorization.k8s.io", "rolebindings"): rolebinding.ROLE_BINDING,
    ("rbac.authorization.k8s.io", "roles"): role.ROLE,
    ("resource.k8s.io", "deviceclasses"): deviceclass.STRATEGY,
    ("resource.k8s.io", "devicetaintrules"): devicetaintrule.STRATEGY,
    ("resource.k8s.io", "resourceclaims"): resourceclaim.STRATEGY,
    ("resource.k8s.io", "resourceclaimtemplates"): resourceclaimtemplate.STRATEGY,
    ("resource.k8s.io", "resourceslices"): resourceslice.STRATEGY,
    ("scheduling.k8s.io", "podgroups"): podgroup.STRATEGY,
    ("scheduling.k8s.io", "priorityclasses"): priorityclass.STRATEGY,
    ("scheduling.k8s.io", "workloads"): workload.STRATEGY,
    ("storage.k8s.io", "csidrivers"): csidriver.STRATEGY,
    ("storage.k8s.io", "csinodes"): csinode.STRATEGY,
    ("storage.k8s.io", "csistoragecapacities"): csistoragecapacity.STRATEGY,
    ("storage.k8s.io", "storageclasses"): storageclass.STRATEGY,
    ("storage.k8s.io", "volumeattachments"): volumeattachment.STRATEGY,
    ("storage.k8s.io", "volumeattributesclasses"): volumeattributesclass.STRATEGY,
    ("storagemigration.k8s.io", "storageversionmigrations"): storageversionmigration.STRATEGY,
}
"""By group and plural"""
CUSTOM = Strategy(warnings=custom, has_generation=True, allows_unconditional_update=False, kept_on_status_update=ALL_METADATA)
"""All kinds that CustomResourceDefinitions make: `scheme.custom_resources` has what their schemas say"""
OTHER = Strategy()


def strategy_of(resource: Resource) -> Strategy:
    """Return the strategy of a kind."""
    found = STRATEGIES.get((resource.group, resource.plural))
    if found is not None:
        return found
    return OTHER if is_built_in(resource) else CUSTOM
