//! The inputs of `plan` and of `plan --refresh` that come from running containers.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{self, Path, PathBuf};

use anyhow::{anyhow, bail, ensure};
use itertools::Itertools;
use kraft_bridge_config::{Properties, has_zookeeper_credentials};
use kraft_bridge_diagnostics::{Acceptance, Code};
use kraft_bridge_files::atomic_file::{FileError, replace_with_mode};
use kraft_bridge_files::private::FILE_MODE;
use kraft_bridge_plan::generate::{BrokerFile, Options};
use kraft_bridge_plan::{Method, Plan, RunningConfig};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::text::shell_quoted;
use kraft_bridge_site::Placement;
use kraft_bridge_site::containers::compose::is_port_taken;
use kraft_bridge_site::containers::deployment::config_of;
use kraft_bridge_site::containers::images::{ImageChoice, Images};
use kraft_bridge_site::containers::inspect::Inspected;
use kraft_bridge_site::containers::{CONTROLLER_VOLUME, Deployment, Gateway, Location, running_brokers};
use kraft_bridge_site::files::copy_of;
use kraft_bridge_site::identity;
use kraft_bridge_terminal::error_message;

use super::controllers::{dedicated_ids, free_port};
use super::{NewPlan, PlanRequest, draft, require_own_references, write};

/// Writes the plan for the brokers at `location`. Completes `request` with their files and the default controllers.
pub(super) fn create(
    request: &mut PlanRequest,
    location: Location,
    directory: &Path,
) -> anyhow::Result<(Plan, NewPlan, Gateway)> {
    let (deployment, inspected) = discover(request, location)?;
    let mut doubts = Vec::from_iter(identity::contradiction(&request.claims));
    identity::require_accepted(&doubts, &request.accepted)?;
    let temporary = write::staging(directory)?;
    let staged = temporary.path().join("containers");
    deployment.save(&staged, &inspected)?;
    let gateway = deployment.gateway(&staged, request.options.release)?;
    request.view = deployment.view(&staged, request.operator_files()?, &gateway);

    let from = staged.to_string_lossy();
    let in_container = || jaas_of(&staged, inspected.first()?);
    let jaas = request.zookeeper_jaas.clone().or_else(in_container);
    let mut new = complete_request(request, &deployment, &inspected, &staged)
        .and_then(|files| draft(request, files, jaas.as_deref()))
        .map_err(|error| anyhow!(error_message(&error).replace(&format!("{from}/"), "")))?;
    new.forget_given_files(&staged, &path::absolute(directory)?.join("containers"));
    // A controller's container gets the files of a broker's.
    let findings = &mut new.generated.findings;
    findings.retain(|it| it.code != Code::ControllerFilesRequired);
    findings.append(&mut doubts);
    let mut plan = write::write(directory, &new, request, Some(&staged))?;
    plan.view = deployment.view(&plan.containers(), plan.operator_files()?, &gateway);
    Ok((plan, new, gateway))
}

/// Reads the brokers. If their migration has begun, the original definitions come from the backup.
fn discover(request: &mut PlanRequest, location: Location) -> anyhow::Result<(Deployment, Vec<Inspected>)> {
    let mut deployment = Deployment {
        location,
        images: Images::default(),
        brokers: Default::default(),
    };
    let mut inspected = add_brokers(&mut deployment)?;
    deployment.keep_vendor();
    let uses_controllers = |found: &Inspected| {
        let file = Properties::decode(Path::new(&found.broker.name), &found.config);
        file.is_ok_and(|file| RunningConfig::from_file(&file).uses_controllers())
    };
    // A broker that a migration holds is not registered, but the plan of that migration has confirmed it.
    let mut known = BTreeMap::new();
    if inspected.iter().any(uses_controllers) || !deployment.location.platform().held()?.is_empty() {
        deployment = Deployment::restore(deployment.location.platform())?;
        known = container_names(&deployment);
        let running = add_brokers(&mut deployment)?;
        inspected = deployment.adopted_brokers(&running)?;
        request.source_release = request.source_release.or(deployment.source_release());
    }
    ensure!(
        !inspected.is_empty(),
        "no running container has a Kafka broker; start the cluster, and run this command again"
    );
    let is_known = |found: &Inspected| known.get(&found.id) == Some(&found.broker.name);
    request.claims = Vec::from_iter(
        inspected
            .iter()
            .map(|found| found.claim().known_if(is_known(found))),
    );
    deployment.images.add(&request.images, request.options.release);
    if !request.has_release
        && let Some(release) = deployment.release_of_target()?
    {
        request.options.release = release;
    }

    Ok((deployment, inspected))
}

/// Returns the name of each broker's service or pod.
fn container_names(deployment: &Deployment) -> BTreeMap<NodeId, String> {
    let brokers = deployment.brokers.iter();
    brokers.map(|(id, broker)| (*id, broker.name.clone())).collect()
}

/// Adds the brokers' files and the default controllers to `request`, and returns those files.
fn complete_request(
    request: &mut PlanRequest,
    deployment: &Deployment,
    inspected: &[Inspected],
    staged: &Path,
) -> anyhow::Result<Vec<BrokerFile>> {
    let (mut files, mut ports) = (Vec::new(), BTreeSet::new());
    for found in inspected {
        let path = config_of(staged, &found.broker);
        let jaas = jaas_of(staged, found).or(request.zookeeper_jaas.clone());
        let file = BrokerFile::load(
            &path,
            jaas.as_deref(),
            &request.view.of_node(found.id).unwrap_or_default(),
        )?;
        for (advertised, bound) in file.listeners()? {
            ports.extend([advertised.port, bound.port]);
        }
        request.broker_configs.push(path);
        files.push(file.with_id(found.id));
    }
    require_own_references(&files)?;
    let options = &mut request.options;
    options.controller_log_dir = log_dir();
    if options.controllers.is_empty() && !files.iter().any(BrokerFile::uses_controllers) {
        let brokers = deployment.brokers.keys().copied().collect_vec();
        let ids = controller_ids(&brokers, has_combined_nodes(&deployment.location, options));
        let port = free_port(&ports)?;
        options.controllers = deployment
            .location
            .platform()
            .controllers(&ids, port, &deployment.brokers)?;
        if deployment.location.platform().has_host_network() {
            for endpoint in options.controllers.values_mut() {
                while !ports.insert(endpoint.port) || is_port_taken(endpoint.port) {
                    endpoint.port = free_port(&ports)?;
                }
            }
        }
    }
    Ok(files)
}

/// Returns the log directory of a dedicated controller.
fn log_dir() -> String {
    format!("{CONTROLLER_VOLUME}/data")
}

fn jaas_of(directory: &Path, found: &Inspected) -> Option<PathBuf> {
    Some(copy_of(directory, found.id, &found.broker.jaas()?))
}

fn has_combined_nodes(location: &Location, options: &Options) -> bool {
    matches!(location, Location::Compose(_))
        && options.method == Method::Offline
        && !options.keeps_controllers
}

fn controller_ids(brokers: &[NodeId], is_combined: bool) -> Vec<NodeId> {
    if is_combined {
        return brokers
            .iter()
            .copied()
            .take(if brokers.len() < 3 { 1 } else { 3 })
            .collect();
    }
    dedicated_ids(brokers, if brokers.len() == 1 { 1 } else { 3 })
}

/// Inspects the running brokers, and adds or updates them.
fn add_brokers(deployment: &mut Deployment) -> anyhow::Result<Vec<Inspected>> {
    let inspected = running_brokers(deployment.location.platform(), |_| true)?;
    if let Some((one, other)) = inspected
        .iter()
        .tuple_windows()
        .find(|(one, other)| one.id == other.id)
    {
        bail!(
            "{} and {} both run broker {}; stop the containers of the other cluster",
            one.broker.name,
            other.broker.name,
            one.id
        );
    }
    for found in &inspected {
        let mut broker = found.broker.clone();
        let mut known = deployment.brokers.iter();
        if let Some((id, _)) = known.find(|(id, it)| it.name == broker.name && **id != found.id) {
            bail!(
                "{0} runs broker {1} instead of broker {id}, so its definition or its volume was replaced\n\
                 during a migration, stop it, as with `docker compose stop {0}`, and repeat `apply` or `rollback`, \
                 which write its definition again; otherwise create a new plan",
                shell_quoted(&broker.name),
                found.id
            );
        }
        if let Some(old) = deployment.brokers.get(&found.id) {
            broker.keep_origin(old);
        }
        deployment.brokers.insert(found.id, broker);
    }
    deployment.confirm_template();
    Ok(inspected)
}

/// Reads the containers of a plan again. Returns true if the plan has changed.
///
/// This precedes the rest of a refresh, which needs the current stores to connect. It only adds facts about the
/// cluster and the `images`, so the plan stays valid if the rest fails. Sets `controller_log_dir` to the volume.
pub(super) fn refresh(
    plan: &Plan,
    images: &[ImageChoice],
    accepted: &[Acceptance],
    controller_log_dir: &mut Option<String>,
) -> anyhow::Result<bool> {
    let Placement::Containers(mut deployment) = Placement::load(plan)? else {
        ensure!(
            images.is_empty(),
            "--image requires a plan that was created with --compose or --statefulset"
        );
        return Ok(false);
    };
    ensure!(
        controller_log_dir.replace(log_dir()).is_none(),
        "a controller in a container has a volume of its own; omit --controller-log-dir"
    );
    deployment.images.add(images, plan.manifest.release);
    if let Location::StatefulSet(set) = &mut deployment.location {
        set.refresh()?;
    }
    // A file that no broker has is from --zookeeper-jaas.
    let is_explicit = fs::read(plan.zookeeper_jaas()).is_ok_and(|own| {
        let mut files = deployment.brokers.values().flat_map(|it| it.files.values());
        !files.any(|file| file.content == own)
    });
    let known = container_names(&deployment);
    let (directory, inspected) = (plan.containers(), add_brokers(&mut deployment)?);
    let is_known = |found: &&Inspected| known.get(&found.id) == Some(&found.broker.name);
    let claims = inspected
        .iter()
        .map(|found| found.claim().known_if(is_known(&found)));
    let mut doubts = Vec::from_iter(identity::contradiction(&claims.collect_vec()));
    for found in inspected.iter().filter(|found| !is_known(found)) {
        doubts.extend(known.get(&found.id).map(|name| found.claim().moved_from(name)));
    }
    identity::require_accepted(&doubts, accepted)?;
    let has_changed = deployment.save(&directory, &inspected)?;
    if !is_explicit
        && let Some(file) = inspected
            .iter()
            .find(is_known)
            .and_then(|found| jaas_of(&directory, found))
        && has_zookeeper_credentials(&file)?
    {
        let content = fs::read(&file).map_err(FileError::at(&file, "read"))?;
        replace_with_mode(&plan.zookeeper_jaas(), &content, FILE_MODE)?;
    }
    Ok(has_changed)
}

/// Removes the brokers that a plan lacks from its deployment: those that were removed, or are not registered.
pub(super) fn forget_removed(plan: &Plan) -> anyhow::Result<()> {
    if let Placement::Containers(mut deployment) = Placement::load(plan)? {
        deployment
            .brokers
            .retain(|id, _| plan.manifest.node(*id).is_some());
        deployment.save(&plan.containers(), &[])?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn default_controllers_are_one_or_three_with_free_ids() {
        let ids = |brokers: &[i32], is_combined| {
            controller_ids(&brokers.iter().copied().map(NodeId).collect_vec(), is_combined)
                .iter()
                .join(" ")
        };

        assert_eq!(ids(&[1, 2], true), "1");
        assert_eq!(ids(&[1, 2, 5, 6], true), "1 2 5");
        assert_eq!(ids(&[1001], false), "3000");
        assert_eq!(ids(&[0, 1], false), "3000 3001 3002");
        assert_eq!(ids(&[0, 3002], false), "4000 4001 4002");
    }
}
