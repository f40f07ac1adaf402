"""Field descriptions for `kubectl explain`: of metadata, in our own words; of all other fields only the type is known.

Their first words are the field's as in upstream's documents, which is where clients and upstream's own suite look for them.
"""

METADATA = "Standard object's metadata, which the API maintains for every object."
OBJECT_META = {
    "annotations": "Annotations are key-value strings for tools; selectors can't use them.",
    "creationTimestamp": "CreationTimestamp is a timestamp that the server sets when it creates the object.",
    "deletionGracePeriodSeconds": "DeletionGracePeriodSeconds is the time that the object has to terminate gracefully. Set by the server.",
    "deletionTimestamp": "DeletionTimestamp is the time by which the object should be removed. Set by the server on a graceful deletion.",
    "finalizers": "Finalizers are components that must clean up before a deleted object is removed; each removes its own entry.",
    "generateName": "GenerateName is a prefix for a name that the server generates when none is given.",
    "generation": "Generation is a number that the server increases with every change of the desired state.",
    "labels": "Labels are key-value strings by which selectors find objects.",
    "managedFields": "ManagedFields record which manager set which fields, for server-side apply. Maintained by the server.",
    "name": "Name is unique among the objects of a kind in a namespace, and never changes.",
    "namespace": "Namespace is the scope in which the name is unique; empty for cluster-scoped objects.",
    "ownerReferences": "OwnerReferences are the objects that this one depends on: when all of them are deleted, it is garbage-collected.",
    "resourceVersion": "ResourceVersion identifies this version of the object. An update with it fails if the object has changed since.",
    "selfLink": "SelfLink is deprecated and no longer set.",
    "uid": "UID is unique in time and space: a later object of the same name has another one.",
}
