//! Codes about StatefulSets.

macro_rules! kubernetes { ($($earlier:tt)*) => { codes! { $($earlier)*
    "Kubernetes", DEFAULT:

    KubernetesPermissionMissing = "kubernetes-permission-missing",
        Blocker(Never("Kubernetes would deny a step, and a stopped broker could stay down")),
        summary: "kubectl's user lacks a permission in the namespace",
        impact: "a run could fail while a broker is stopped, and the StatefulSet was not checked",
        fix: "bind the Role in packaging/kubernetes/role.yaml to the user";
    StatefulSetOwned = "statefulset-owned", Blocker(Never("the owner would undo every step")),
        summary: "a Kubernetes operator owns the StatefulSet",
        impact: "it would restart the brokers with their old definition",
        fix: "use that operator's migration, or stop it and remove the set's ownerReferences";
    GitopsManaged = "gitops-managed", Blocker(ByCode),
        summary: "a GitOps tool manages the StatefulSet",
        impact: "its next reconciliation would restart the brokers with their old definition",
        fix: "suspend the reconciliation, and accept this blocker. Resume it after you have committed the new \
            manifests";
    HelmManaged = "helm-managed", Warning,
        summary: "the StatefulSet belongs to a Helm release",
        impact: "`helm upgrade` and `helm rollback` would restore the old definition, and `helm uninstall` would \
            delete the brokers",
        fix: "do not run them. The last run of `apply` prints the commands that take Kafka out of the release";
    StatefulSetChanged = "statefulset-changed", Blocker(ByCode),
        summary: "the pod template was changed after the plan was created",
        impact: "the next stop or start would discard the change",
        fix: "before the migration's first restart, run `kraft-bridge plan --refresh`. Later, and for a revert, \
            accept this blocker, and repeat the change after the run";
    RolloutInProgress = "rollout-in-progress", Blocker(ByCode),
        summary: "some pods do not have the StatefulSet's current template",
        impact: "Kubernetes may restart them, and their volumes and settings may differ from the template's",
        fix: "complete the rollout, and run `kraft-bridge plan --refresh`";
    StatefulSetUnsupported = "statefulset-unsupported",
        Blocker(Never("a run could stop a broker and be unable to start it or its controllers")),
        summary: "the replicas, a claim or the controllers' names do not fit the plan",
        impact: "a node could not be checked or started",
        fix: "correct the object that the finding names";
    NetworkPolicyDenies = "network-policy-denies", Blocker(ByCode),
        summary: "a NetworkPolicy denies a connection that the migration needs",
        impact: "a node would not join the cluster, or could not be observed",
        fix: "add a policy that allows it; the pods of kraft-bridge and of dedicated controllers have the label \
            kraft-bridge/cluster. Accept this blocker if an ipBlock or a namespace's label allows it";
    ResourceQuotaLimits = "resource-quota-limits", Blocker(ByCode),
        summary: "a ResourceQuota restricts the sum of the containers' limits",
        impact: "a pod has a container for each image during a run, so a stopped broker might get no new pod",
        fix: "make room for twice the brokers' limits, the controllers and one temporary pod per node, and accept \
            this blocker";
    PodPlacementInConfig = "pod-placement-in-config", Blocker(ByCode),
        summary: "a setting or variable contains the address, name or zone of the pod's Kubernetes node",
        impact: "the plan stores the current value, so a pod that moves would still advertise or use its former node",
        fix: "change the StatefulSet to a value that is valid on every node, such as the DNS name of a load balancer \
            for the broker's port. After the rollout, run `kraft-bridge plan --refresh PLAN`. Accept this blocker \
            if the value cannot change, as with local volumes";
    FileHiddenInPods = "file-hidden-in-pods", Blocker(ByCode),
        summary: "only some pods name a file whose copy would hide a program, or a file on a volume",
        impact: "all pods share one template, so the other pods would have an empty file at that path",
        fix: "move the file to a Secret that the template mounts, and run `kraft-bridge plan --refresh PLAN`. Accept \
            this blocker if the other pods do not need that path";
    PodTemplateReduced = "pod-template-reduced", Warning,
        summary: "probes, hooks or init containers depend on the old image or on ZooKeeper",
        impact: "probes become TCP probes, and the other parts are removed",
        fix: "after the migration, add those that you still need to the manifests";
    PodNotRestarted = "pod-not-restarted", Warning,
        summary: "a pod runs its final program, and was labelled as up to date instead of being restarted",
        impact: "until its next restart, it has no liveness probe, and may have an idle container",
        fix: "optionally delete one pod at a time, each when no partition is under-replicated";
    ScaleNeedsSettings = "scale-needs-settings", Warning,
        summary: "a setting or file of each broker does not follow from its pod's name",
        impact: "a pod that `kubectl scale` adds does not start",
        fix: "before you add a broker, add its values to the set's `command` or volumes, beside those of the others";
    TemplateNotRestored = "template-not-restored", Warning,
        summary: "the set keeps a generated pod template instead of its original one",
        impact: "Kubernetes can reject the old chart or manifest, which would discard any newer release or settings",
        fix: "use the plan's manifests";
}}}
